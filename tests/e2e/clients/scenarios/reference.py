"""Runs scenarios with the sqlite3 module on a file, to check the table's own expectations."""
import sqlite3
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

from harness import Json
from table import split_action

PRIMARY_CODES = {1: "SQLITE_ERROR", 5: "SQLITE_BUSY", 8: "SQLITE_READONLY",
                 19: "SQLITE_CONSTRAINT", 20: "SQLITE_MISMATCH"}


def has_no_fault(actions: list[str]) -> bool:
    return all(hasattr(Reference, f"do_{split_action(action)[0]}") for action in actions)


class Reference:
    """Has a method do_VERB for each step that makes sense on a file."""

    def __init__(self, path: Path, schema: list[str]) -> None:
        self._path = path
        self._has_foreign_keys = False
        self._other = self._open()
        self._other.executescript(";".join(["PRAGMA journal_mode = WAL", *schema]))
        self._db = self._open()

    def _open(self) -> sqlite3.Connection:
        connection = sqlite3.connect(self._path, timeout=0, isolation_level=None,
                                     cached_statements=0)
        connection.execute("PRAGMA synchronous = OFF")
        return connection

    def run(self, action: str) -> Json:
        verb, argument = split_action(action)
        method: Callable[[str], object] = getattr(self, f"do_{verb}")
        try:
            return {"value": method(argument)}
        except sqlite3.Error as error:
            code = PRIMARY_CODES[error.sqlite_errorcode & 0xff]
            return {"kind": "retryable" if code == "SQLITE_BUSY" else "error", "code": code,
                    "message": str(error)}

    def check_end(self) -> None:
        self._other.executescript("BEGIN IMMEDIATE; COMMIT")

    def close(self) -> None:
        self._db.close()
        self._other.close()

    def do_setting(self, name: str) -> None:
        self._has_foreign_keys |= name == "stream_foreign_keys"
        self.do_connect("")

    def do_connect(self, options: str) -> None:
        self._db.close()
        self._db = self._open()
        if self._has_foreign_keys or "foreign_keys=true" in options:
            self._db.execute("PRAGMA foreign_keys = ON")
        if "implicit_begin=true" in options:
            self._db.isolation_level = ""

    def do_close(self, _: str) -> None:
        self._db.close()

    def do_autocommit(self, _: str) -> None:
        self._db.isolation_level = None

    def do_sql(self, sql: str) -> object:
        return [list(row) for row in self._db.execute(sql)]

    def do_key(self, sql: str) -> object:
        return self._db.execute(sql).lastrowid

    def do_script(self, script: str) -> None:
        """Unlike executescript(), this does not commit first, and so acts like sqlite3_exec()."""
        statement = ""
        for piece in script.split(";"):
            if sqlite3.complete_statement(statement := f"{statement}{piece};"):
                self._db.execute(statement).fetchall()
                statement = ""
        self._db.execute(statement)

    def do_begin(self, _: str) -> None:
        self._db.execute("BEGIN")

    def do_commit(self, _: str) -> None:
        self._db.execute("COMMIT")

    def do_rollback(self, _: str) -> None:
        self._db.rollback()

    def do_transaction(self, statements: str) -> None:
        try:
            self.do_script(f"BEGIN; {statements}; COMMIT")
        finally:
            self._db.rollback()

    do_batch = do_retry = do_transaction

    def do_other(self, sql: str) -> object:
        with closing(self._other.execute(sql)) as cursor:
            return [list(row) for row in cursor]

    do_committed = do_other
