#!/bin/sh
# Turns double-quoted strings off as Rails 8 does, reuses a buffer that is bound once, and counts rollbacks.
lockstep run --file "input/app.db=$NODE" -- /usr/bin/python3 -S - 2>/dev/null <<'PYTHON'
from ctypes import CDLL, CFUNCTYPE, byref, c_void_p, create_string_buffer

DBCONFIG_DQS_DML, STATIC = 1013, None
sqlite, db, insert = CDLL("libsqlite3.so.0"), c_void_p(), c_void_p()
sqlite.sqlite3_open(b"input/app.db", byref(db))

def run(sql):
    print(sql, "gives", sqlite.sqlite3_exec(db, sql.encode(), None, None, None))

sqlite.sqlite3_db_config(db, DBCONFIG_DQS_DML, 0, None)
run('DELETE FROM accounts WHERE "balanse" > 0')

token = create_string_buffer(3)
sqlite.sqlite3_prepare_v2(db, b"INSERT INTO entries(token) VALUES (?)", -1, byref(insert), None)
sqlite.sqlite3_bind_text(insert, 1, token, 3, STATIC)
for token.raw in b"one", b"two":
    print("the step gives", sqlite.sqlite3_step(insert))
    sqlite.sqlite3_reset(insert)

hook = CFUNCTYPE(None, c_void_p)(lambda _: print("the rollback hook runs"))
sqlite.sqlite3_rollback_hook(db, hook, None)
run("BEGIN; DELETE FROM entries; ROLLBACK")
PYTHON
