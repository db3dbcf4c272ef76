"""Transactions that begin at their first write: READ COMMITTED for Django and SQLAlchemy.

To the application such a transaction is open from the start. Until it writes or locks, however, the
server knows nothing of it. Each read then sees the latest commits, so it can neither wait for the
writer nor cause a conflict. The savepoints of that time are only noted, and are opened after BEGIN.

This happens below the cursors, so that it also covers statements that bypass the framework.
"""
from __future__ import annotations

import re

from ._errors import Error
from ._hrana import Result
from ._paging import is_too_large
from ._sql import Kind, Sql, Statement, parse
from ._stream import Stream

# Any other form of these statements begins the transaction, and the server interprets it.
_SAVEPOINT_STATEMENT = re.compile(
    r'\s*(?:savepoint|(?:release|rollback\s+to)(?:\s+savepoint)?)\s+("?)([a-z_]\w*)\1[\s;]*',
    re.ASCII | re.IGNORECASE)
_MISSING_NAME = re.compile(r"no such (?:table|column): |table .* has no column named ")


def _needs_transaction(sql: Sql) -> bool:
    """Inside a transaction, SQLite ignores the first of these PRAGMAs and keeps the second."""
    if sql.setting == "foreign_keys" or sql.pragma == "defer_foreign_keys":
        return True
    return sql.kind is not Kind.READ and not sql.setting


class ReadCommittedStream(Stream):
    """Behaves like Stream, except in a transaction that begin_at_first_write() has opened."""

    # If this is set, DDL and PRAGMAs that precede the first change of rows take effect by
    # themselves, as with the sqlite3 module. Inside a savepoint they still begin the transaction.
    commits_early_ddl = False
    _postponed_begin: Sql | None = None
    _savepoints: tuple[tuple[str, Statement], ...] = ()  # With their names in lower case.

    def begin_at_first_write(self, mode: str) -> None:
        """No statement may have run in the open transaction, if any. `mode` follows BEGIN."""
        self._postpone(parse(f"BEGIN {mode}".rstrip()), ())

    def _postpone(self, begin: Sql, savepoints: tuple[tuple[str, Statement], ...]) -> None:
        self.begin_with_next(begin)
        self._postponed_begin, self._savepoints = begin, savepoints

    def begin_now(self) -> None:
        """Makes the rest of the open transaction serializable."""
        begin, savepoints = self._postponed_begin, self._savepoints
        if begin is None:
            return
        self._postponed_begin, self._savepoints = None, ()
        try:
            for _, statement in savepoints:
                super().run([statement], [])
        except Error:
            if not self._failure:  # For example, the user may not write. Reading can go on.
                self.rollback()
                self._postpone(begin, savepoints)
            raise

    @property
    def can_restart(self) -> bool:
        return super().can_restart and not self._savepoints

    def take_writer(self) -> None:
        self.begin_now()
        super().take_writer()

    def execute(self, sql: Sql, statement: bytes, results: list[Result]) -> None:
        if self._postponed_begin is None or self._failure or not self._note_savepoint(
                sql, statement):
            super().execute(sql, statement, results)

    def _note_savepoint(self, sql: Sql, statement: bytes) -> bool:
        """Returns whether this is a savepoint's statement that the server need not see."""
        match = _SAVEPOINT_STATEMENT.fullmatch(sql.text)
        if not match:
            return False
        name = match[2].lower()
        if sql.kind is Kind.SAVEPOINT:
            self._savepoints += ((name, (sql, statement)),)
            return True
        depths = [depth for depth, (each, _) in enumerate(self._savepoints) if each == name]
        if depths:
            self._savepoints = self._savepoints[:depths[-1] + (sql.kind is Kind.ROLLBACK_TO)]
        return bool(depths)

    def _begins_transaction(self, sql: Sql) -> bool:
        if self.commits_early_ddl and not self._savepoints and (
                sql.setting or (sql.kind is Kind.WRITE and not sql.writes_rows)):
            return False
        return _needs_transaction(sql)

    def run(self, statements: list[Statement], results: list[Result]) -> None:
        begin, savepoints = self._postponed_begin, self._savepoints
        if begin is None or self._failure or any(
                self._begins_transaction(sql) for sql, _ in statements):
            self.begin_now()
            earlier_results = len(results)
            try:
                return super().run(statements, results)
            except Error as error:
                # The sqlite3 module begins no transaction for a write that cannot be prepared, so
                # a program that then adds the missing table or column need not commit it.
                if (begin and self.commits_early_ddl and not savepoints and not self._failure
                        and len(results) == earlier_results and error.code == "SQLITE_ERROR"
                        and _MISSING_NAME.match(str(error))):
                    self.rollback()
                    self._postpone(begin, ())
                raise
        self.rollback()  # The server has no transaction, so this sends nothing.
        try:
            try:
                super().run(statements, results)
            finally:
                self._postpone(begin, savepoints)
        except Error as error:
            if is_too_large(error):
                self.begin_now()  # The cursor fetches the result in parts, which need one snapshot.
            raise

    def rollback(self, closes: bool = False) -> None:
        self._postponed_begin, self._savepoints = None, ()
        super().rollback(closes)
