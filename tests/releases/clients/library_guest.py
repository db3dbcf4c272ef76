"""Calls SQLite's C API without a driver, and prints the result of each step on one line.

usage: library_guest.py PATH STEP...
A step is SQL, whose result is its rows or its extended result code, or a name in Guest.calls.
"""
import subprocess
import sys
from ctypes import CDLL, CFUNCTYPE, byref, c_char_p, c_int, c_void_p

OK, ROW, DONE, UTF8 = 0, 100, 101, 1
READWRITE_CREATE_URI = 0x46
RETURN_ZERO = CFUNCTYPE(c_int)(lambda: 0)
SQLITE = CDLL("libsqlite3.so.0")
SQLITE.sqlite3_column_text.restype = c_char_p


class Guest:
    def __init__(self, path, database):
        self._database = database
        other = [sys.executable, "-S", __file__, path, "UPDATE for_c SET v = 7"]
        self.calls = {
            "authorizer": lambda: SQLITE.sqlite3_set_authorizer(database, RETURN_ZERO, None),
            "own-lower": lambda: SQLITE.sqlite3_create_function(
                database, b"lower", 1, UTF8, None, RETURN_ZERO, None, None),
            "other-writer": lambda: subprocess.run(other, capture_output=True).returncode,
            "changes": lambda: SQLITE.sqlite3_changes(database),
            "last_insert_rowid": lambda: SQLITE.sqlite3_last_insert_rowid(database),
            "get_autocommit": lambda: SQLITE.sqlite3_get_autocommit(database)}

    def run(self, step):
        if step in self.calls:
            return self.calls[step]()
        statement, rows = c_void_p(), []
        code = SQLITE.sqlite3_prepare_v2(self._database, step.encode(), -1, byref(statement), None)
        while code in (OK, ROW) and (code := SQLITE.sqlite3_step(statement)) == ROW:
            rows.append([(SQLITE.sqlite3_column_text(statement, column) or b"").decode()
                         for column in range(SQLITE.sqlite3_column_count(statement))])
        error = SQLITE.sqlite3_extended_errcode(self._database)
        SQLITE.sqlite3_finalize(statement)
        return rows if code == DONE else f"error {error}"


def main(path, *steps):
    database = c_void_p()
    if code := SQLITE.sqlite3_open_v2(path.encode(), byref(database), READWRITE_CREATE_URI, None):
        print(f"open fails with {code}")
    else:
        print(*map(Guest(path, database).run, steps), sep="; ")


if __name__ == "__main__":
    main(*sys.argv[1:])
