#!/bin/sh
# A program keeps 600 connections open, under the usual limit of 1,024 descriptors.
cat >input/server.py <<'PYTHON'
import resource, sqlite3
resource.setrlimit(resource.RLIMIT_NOFILE, (1024, 1024))
connections = [sqlite3.connect("input/app.db") for _ in range(600)]
print(sum(db.execute("SELECT count(*) FROM accounts").fetchall()[0][0] for db in connections))
PYTHON
mkdir input/app.db
lockstep run --database "input/app.db=$NODE" -- /usr/bin/python3 input/server.py
