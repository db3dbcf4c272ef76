"""Decides whether a migration needs Django's closing check of all foreign keys in the database.

It looks at every statement of the connection, so it also sees those of RunSQL, RunPython and custom
operations. A statement that it does not recognize as harmless makes the check necessary.
"""
from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager

from .._connection import Connection
from .._sql import Kind, Sql

# A SELECT from any other table could call an extension's function that writes.
_HARMLESS = re.compile(r"""\s*(?:
    SELECT\s[\w\s,]+\sFROM\s+sqlite_master\b
  | INSERT\ INTO\ "django_migrations"\s
  | CREATE\ (?:UNIQUE\ )?INDEX\s
  | CREATE\ TABLE\ "[^"]+"\ \(
  | ALTER\ TABLE\ "[^"]+"\ (?:
        (?:ALTER|DROP|RENAME)\ COLUMN\s
      | (?:ADD|DROP)\ CONSTRAINT\s
      | ADD\ COLUMN\s(?!(?=.*\bREFERENCES\b).*\b(?:DEFAULT|AS)\b)))
    """, re.VERBOSE | re.DOTALL | re.IGNORECASE)


class KeyWatch:
    """Watches a connection from start() to stop()."""

    def __init__(self) -> None:
        self._is_exempt = False

    def start(self, connection: Connection) -> None:
        self._connection, self._needs_check = connection, False
        connection._stream.observers.append(self._note)

    def stop(self, current: Connection | None) -> bool:
        """Returns whether a key may be broken. `current` differs if Django has reconnected."""
        self._connection._stream.observers.remove(self._note)
        return self._needs_check or current is not self._connection

    @contextmanager
    def exempting(self, is_exempt: bool = True) -> Iterator[None]:
        """Ignores the statements of a block that the caller knows to be harmless."""
        was_exempt, self._is_exempt = self._is_exempt, is_exempt
        try:
            yield
        finally:
            self._is_exempt = was_exempt

    def _note(self, sql: Sql) -> None:
        if self._needs_check or self._is_exempt or sql.pragma:
            return
        if sql.kind in (Kind.READ, Kind.WRITE) and not _HARMLESS.match(sql.text):
            self._needs_check = True
