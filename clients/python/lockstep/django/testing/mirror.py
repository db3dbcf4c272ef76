"""Lets a test mirror share the transaction of the alias that it mirrors.

A TestCase opens a transaction with a savepoint on each alias. On two connections, the second
savepoint would wait for the first one's writer, and the mirror would not see the test's rows.
"""
from typing import Any, Optional

from django.db import connections

from ... import Connection

SAVEPOINT = "lockstep_mirror"


class Mirror:
    def __init__(self, source: str) -> None:
        self._source = source
        self._is_nested = False

    def shared_connection(self) -> Optional[Connection]:
        """The source's connection in this thread, while it has a transaction."""
        connection: Any = connections[self._source].connection
        return connection if connection is not None and connection.in_transaction else None

    def begin(self, own: Connection) -> None:
        """Never takes the writer on `own`, because the source may begin next."""
        shared = self.shared_connection()
        (shared or own).execute(f"SAVEPOINT {SAVEPOINT}" if shared else "BEGIN")
        self._is_nested = shared is not None

    def end(self, commits: bool) -> None:
        shared = self.shared_connection()
        was_nested, self._is_nested = self._is_nested, False
        if shared and was_nested:
            if not commits:
                shared.execute(f"ROLLBACK TO {SAVEPOINT}")
            shared.execute(f"RELEASE {SAVEPOINT}")
