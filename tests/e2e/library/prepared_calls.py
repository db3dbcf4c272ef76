"""Calls the C API of the SQLite library, for library_descriptions_test.

It runs under `lockstep run`. As a program, it is the other process: it runs each line of its input
as a script on main.db, and prints its error.
"""
import ctypes
import sys
from ctypes import byref, c_char_p, c_int, c_void_p
from typing import NamedTuple

OK, ROW, DONE = 0, 100, 101
DQS_DML = 1013
COLUMN_FACTS = ("name", "decltype", "database_name", "table_name", "origin_name")

sqlite = ctypes.CDLL("libsqlite3.so.0")
for function in (*(f"column_{fact}" for fact in COLUMN_FACTS), "column_text", "errmsg"):
    getattr(sqlite, f"sqlite3_{function}").restype = c_char_p
sqlite.sqlite3_backup_init.restype = c_void_p

Columns = tuple[tuple[bytes | None, ...], ...]


class Description(NamedTuple):
    error: bytes | None
    parameters: int = 0
    is_read_only: bool = False
    columns: Columns = ()


class Execution(NamedTuple):
    error: bytes | None
    rows: tuple[tuple[bytes | None, ...], ...] = ()
    columns: Columns = ()


class Connection:
    def __init__(self, path: str, foreign_keys: bool = False, quotes_strings: bool = True) -> None:
        self.db = c_void_p()
        assert sqlite.sqlite3_open(path.encode(), byref(self.db)) == OK
        assert sqlite.sqlite3_db_config(self.db, DQS_DML, c_int(quotes_strings), None) == OK
        assert self.run(f"PRAGMA foreign_keys={foreign_keys:d}") is None

    def error(self, code: int) -> bytes | None:
        return None if code in (OK, DONE) else b"%d %s" % (code, sqlite.sqlite3_errmsg(self.db))

    def run(self, script: str) -> bytes | None:
        return self.error(sqlite.sqlite3_exec(self.db, script.encode(), None, None, None))

    def copy_from(self, source: "Connection") -> None:
        backup = c_void_p(sqlite.sqlite3_backup_init(self.db, b"main", source.db, b"main"))
        assert sqlite.sqlite3_backup_step(backup, -1) == DONE
        assert sqlite.sqlite3_backup_finish(backup) == OK

    def close(self) -> None:
        assert sqlite.sqlite3_close(self.db) == OK


class Statement:
    """`error` is that of sqlite3_prepare_v2(), which asks nothing about the columns."""

    def __init__(self, connection: Connection, sql: str) -> None:
        self.connection, self.sql, self.handle = connection, sql, c_void_p()
        self.error = connection.error(
            sqlite.sqlite3_prepare_v2(connection.db, sql.encode(), -1, byref(self.handle), None))

    def columns(self) -> Columns:
        return tuple(tuple(getattr(sqlite, f"sqlite3_column_{fact}")(self.handle, column)
                           for fact in COLUMN_FACTS)
                     for column in range(sqlite.sqlite3_column_count(self.handle)))

    def names(self) -> list[bytes]:
        return [sqlite.sqlite3_column_name(self.handle, column)
                for column in range(sqlite.sqlite3_column_count(self.handle))]

    def describe(self, with_columns: bool = True) -> Description:
        if self.error:
            return Description(self.error)
        return Description(None, sqlite.sqlite3_bind_parameter_count(self.handle),
                           bool(sqlite.sqlite3_stmt_readonly(self.handle)),
                           self.columns() if with_columns else ())

    def execute(self, argument: int = 0) -> Execution:
        if self.error:
            return Execution(self.error)
        for index in range(sqlite.sqlite3_bind_parameter_count(self.handle)):
            sqlite.sqlite3_bind_int(self.handle, index + 1, argument)
        rows = []
        while (code := sqlite.sqlite3_step(self.handle)) == ROW:
            rows.append(tuple(sqlite.sqlite3_column_text(self.handle, column)
                              for column in range(sqlite.sqlite3_data_count(self.handle))))
        error = self.connection.error(code)
        sqlite.sqlite3_reset(self.handle)
        return Execution(error) if error else Execution(None, tuple(rows), self.columns())

    def finalize(self) -> None:
        sqlite.sqlite3_finalize(self.handle)

    def __enter__(self) -> "Statement":
        return self

    def __exit__(self, *exception: object) -> None:
        self.finalize()


if __name__ == "__main__":
    own = Connection("main.db")
    for line in sys.stdin:
        print(own.run(line), flush=True)
