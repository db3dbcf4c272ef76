"""Uses a cluster that the tests did not start: the simulator's, or the one in TEST["HOST"].

The tests take a cluster only if it has no tables, or if it has the marker table of earlier tests.
The marker holds a random token, which also identifies the cluster under any of its names.
"""
import secrets
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import NamedTuple, Optional

from django.core.exceptions import ImproperlyConfigured

from ... import Connection, Error, connect, run_transaction
from ..options import Settings, addresses, connect_arguments

MARKER = "lockstep_test_database"
# The configured cluster is often out of reach where tests run.
PROBE_TIMEOUT = 2  # seconds
# Virtual tables come first, because dropping one drops its shadow tables.
TABLES = ("SELECT type, name FROM sqlite_master WHERE type IN ('table', 'view') "
          "AND substr(name, 1, 7) != 'sqlite_' ORDER BY rootpage != 0, name")


class Contents(NamedTuple):
    tables: list[str]
    token: Optional[str]


class SharedCluster:
    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self.token: Optional[str] = None

    def contents(self) -> Contents:
        with self._connect() as connection:
            return _contents(connection)

    def is_same_as(self, configured: Settings, alias: str) -> bool:
        """Only reads. Raises ImproperlyConfigured unless both clusters respond."""
        if not addresses(configured):
            return False
        if set(addresses(configured)) & set(addresses(self._settings)):
            return True
        own = self.contents()
        try:
            arguments = connect_arguments(configured)
            arguments["timeout"] = PROBE_TIMEOUT
            with closing(connect(**arguments)) as other:
                if _contents(other) != own:
                    return False
                if own.token is not None:
                    return True
                other_id = other.cluster_id
        except Error as error:
            raise _undecided(alias, str(error)) from error
        with self._connect() as connection:
            own_id = connection.cluster_id
        if own_id is None or other_id is None:
            raise _undecided(alias, "both are empty, and a user lacks the status permission")
        return own_id == other_id

    def take(self, expected: Contents, keep: bool) -> None:
        """Marks the cluster, and empties it unless `keep` is set."""
        token = secrets.token_hex(16)

        def mark(connection: Connection) -> None:
            if _contents(connection) != expected:
                raise ImproperlyConfigured("Another program is using the test cluster.")
            if not keep:
                _drop_tables(connection)
            connection.execute(f"CREATE TABLE IF NOT EXISTS {MARKER} (token TEXT NOT NULL)")
            connection.execute(f"DELETE FROM {MARKER}")
            connection.execute(f"INSERT INTO {MARKER} VALUES (?)", [token])

        with self._connect() as connection:
            run_transaction(connection, mark)
        self.token = token

    def release(self) -> None:
        """Empties the cluster, unless it has been put to another use since take()."""
        def empty(connection: Connection) -> None:
            if _contents(connection).token == self.token:
                _drop_tables(connection)

        with self._connect() as connection:
            run_transaction(connection, empty)

    @contextmanager
    def _connect(self) -> Iterator[Connection]:
        try:
            with closing(connect(**connect_arguments(self._settings))) as connection:
                connection.execute("PRAGMA foreign_keys = OFF")
                yield connection
        except Error as error:
            raise ImproperlyConfigured(f"Cannot use the test cluster: {error}") from error


def _undecided(alias: str, reason: str) -> ImproperlyConfigured:
    return ImproperlyConfigured(
        f"Cannot tell whether the test cluster is the configured cluster of {alias!r}: {reason}. "
        "Correct that, or leave the database's HOST empty in the settings for tests.")


def _contents(connection: Connection) -> Contents:
    tables = [name for _, name in connection.execute(TABLES)]
    row = connection.execute(f"SELECT token FROM {MARKER}").fetchone() if MARKER in tables else None
    return Contents(tables, row[0] if row else None)


def _drop_tables(connection: Connection) -> None:
    for kind, name in connection.execute(TABLES).fetchall():
        quoted = name.replace('"', '""')
        connection.execute(f'DROP {kind} IF EXISTS "{quoted}"')
