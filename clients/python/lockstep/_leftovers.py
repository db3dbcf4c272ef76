"""Keeps the triggers and indexes that survive a change in place out of a later migration's way.

On a SQLite file, a framework's rebuild of a table loses its triggers and the indexes that the
framework does not know. Later migrations rely on that: they create these objects again, or remove
what they refer to. So if SQLite refuses a migration's statement because of such an object, the
object gives way and the statement runs again. If it still fails, nothing has changed.
"""
from __future__ import annotations

import contextlib
import itertools
import re
import warnings
from collections.abc import Callable, Iterator
from typing import NamedTuple, TypeVar

from ._alter import unquote
from ._connection import Connection
from ._errors import Error, unwrap
from ._sql import token_matches

T = TypeVar("T")

_SAVEPOINT = "lockstep_leftovers"
_EXISTS = re.compile(r"(trigger|index) (.+) already exists", re.DOTALL)
_BROKEN = re.compile(
    r"error in (trigger|index) (.+?)(?: after [a-z ]+)?: no such (?:table|column):.*", re.DOTALL)


class SchemaObject(NamedTuple):
    kind: str
    name: str
    table: str
    sql: str


class Leftovers:
    """`may_lose` tells whether the framework's rebuild could have lost an index.

    Its second argument is true if the index would lose its name to one of another table.
    """

    def __init__(self, connection: Connection,
                 may_lose: Callable[[SchemaObject, bool], bool]) -> None:
        self._connection, self._may_lose = connection, may_lose

    def run(self, sql: str, execute: Callable[[str], T]) -> T:
        """Calls `execute` with a migration's statement, and again if an object had to give way."""
        head = list(itertools.islice(token_matches(sql), 5))
        words = [match[1].lower() for match in head]
        if words[:1] not in (["create"], ["alter"]) or {"temp", "temporary"} & set(words[1:2]):
            return execute(sql)
        # After a rebuild this statement would take effect, and the trigger may have a new body.
        if words == ["create", "trigger", "if", "not", "exists"]:
            sql = sql[:head[2].start()] + sql[head[4].end():]
        return self._run(lambda: execute(sql))

    def _run(self, statement: Callable[[], T]) -> T:
        try:
            return statement()
        except Exception as error:
            old = self._named_by(error, _EXISTS) or self._named_by(error, _BROKEN)
            if old is None or (old.kind == "index" and not self._may_lose(old, False)):
                raise
            with self._savepoint():
                self._connection.execute(f"DROP {old.kind} main.{_quote(old.name)}")
                result = self._run(statement)
                new = self._find(old.kind, old.name)
                if new is None:
                    if old.kind == "index" or not self._restore(old):
                        _warn(old, "it refers to a table or column that no longer exists")
                elif new.table != old.table:
                    if old.kind == "index" and not self._may_lose(old, True):
                        raise
                    _warn(old, f"the table {new.table!r} gets one with that name")
                return result

    def _restore(self, trigger: SchemaObject) -> bool:
        """It can be valid again, because a table is missing for a moment of its rebuild."""
        try:
            with self._savepoint():
                self._connection.execute(trigger.sql)
                # CREATE TRIGGER accepts any names, but renaming a column resolves them.
                for statement in ("SAVEPOINT lockstep_check", "CREATE TABLE main.lockstep_check(a)",
                                  "ALTER TABLE main.lockstep_check RENAME a TO b",
                                  "ROLLBACK TO lockstep_check"):
                    self._connection.execute(statement)
        except Error as error:
            if not _BROKEN.fullmatch(str(error)):
                raise
            return False
        return True

    def _named_by(self, error: Exception, message: re.Pattern[str]) -> SchemaObject | None:
        found = unwrap(error)
        if found is None or found.code != "SQLITE_ERROR" or not (
                match := message.fullmatch(str(found))):
            return None
        # In this one message, SQLite shows the name as the statement spells it.
        is_quoted = message is _EXISTS and match[1] == "trigger"
        return self._find(match[1], unquote(match[2]) if is_quoted else match[2])

    def _find(self, kind: str, name: str) -> SchemaObject | None:
        row = self._connection.execute(
            "SELECT type, name, lower(tbl_name), sql FROM main.sqlite_master "
            "WHERE type = ? AND name = ? COLLATE NOCASE", (kind, name)).fetchone()
        return SchemaObject(*row) if row else None

    @contextlib.contextmanager
    def _savepoint(self) -> Iterator[None]:
        self._connection.execute(f"SAVEPOINT {_SAVEPOINT}")
        try:
            yield
        except BaseException:
            with contextlib.suppress(Error):  # The transaction may be lost.
                self._connection.execute(f"ROLLBACK TO {_SAVEPOINT}")
                self._connection.execute(f"RELEASE {_SAVEPOINT}")
            raise
        self._connection.execute(f"RELEASE {_SAVEPOINT}")


def _warn(dropped: SchemaObject, reason: str) -> None:
    warnings.warn(f"the migration drops the {dropped.kind} {dropped.name!r} of the table "
                  f"{dropped.table!r}, because {reason}. To keep it, adapt and run its statement: "
                  f"{dropped.sql}", RuntimeWarning, stacklevel=2)


def _quote(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'
