"""The client for asyncio. Each connection runs a blocking one on a thread of its own.

A cancelled call returns at once, and the thread cleans up after it:
  - commit(), rollback() and close() still run to their end, so a commit takes effect at most once.
  - A statement finishes if it has started. Its transaction is then rolled back, and refuses
    statements until rollback(), so that a task which catches the cancellation cannot commit a part.
"""
from __future__ import annotations

import asyncio
import functools
import weakref
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from typing import Any, Literal, TypeVar

from . import _connection, _cursor
from ._cluster import Hosts
from ._connection import Attempts, OwnTransactions
from ._sql import parse
from ._worker import Worker

__all__ = ["Connection", "Cursor", "connect", "run_transaction"]

T = TypeVar("T")

_ROWS_PER_TURN = 1000  # Other tasks run after this many rows have been decoded.


def _abort_statement(connection: _connection.Connection, sql: str) -> None:
    """Follows a cancelled statement. If it never ran, it still ends the transaction that it would
    have begun, because the next statements would otherwise commit without it.
    """
    try:
        parsed = parse(sql)
        if parsed.changes_rows:
            connection._begin_implicitly()
        elif parsed.word in ("begin", "savepoint") and not connection.in_transaction:
            connection._stream.begin_with_next(parse("BEGIN"))
    finally:
        connection._abort()


class Cursor:
    """The result of a statement. It has arrived whole, so fetching sends no request."""

    def __init__(self, connection: Connection, cursor: _cursor.Cursor) -> None:
        self.connection = connection
        self.description = cursor.description
        self.rowcount, self.lastrowid = cursor.rowcount, cursor.lastrowid
        self._cursor = cursor

    async def fetchone(self) -> Any:
        return self._cursor.fetchone()

    async def fetchmany(self, size: int = 1) -> list[Any]:
        return self._cursor.fetchmany(size)

    async def fetchall(self) -> list[Any]:
        rows: list[Any] = []
        while len(part := self._cursor.fetchmany(_ROWS_PER_TURN)) == _ROWS_PER_TURN:
            rows += part
            await asyncio.sleep(0)
        return rows + part

    async def __aiter__(self) -> AsyncIterator[Any]:
        for count, row in enumerate(self._cursor, 1):
            yield row
            if count % _ROWS_PER_TURN == 0:
                await asyncio.sleep(0)


class Connection:
    """Is returned by connect(). As with sqlite3, `async with` commits or rolls back, and does not
    close. Tasks that share a connection share its transaction. Dropping it closes it.
    """

    def __init__(self, connection: _connection.Connection) -> None:
        self._blocking = connection
        self._worker = Worker(connection.close)
        weakref.finalize(self, self._worker.stop)

    def __repr__(self) -> str:
        return repr(self._blocking).replace("lockstep.", "lockstep.aio.", 1)

    @property
    def in_transaction(self) -> bool:
        """After a cancellation, it is up to date only once another call has returned."""
        return self._blocking.in_transaction

    @property
    def row_factory(self) -> _cursor.RowFactory:
        return self._blocking.row_factory

    @row_factory.setter
    def row_factory(self, factory: _cursor.RowFactory) -> None:
        self._blocking.row_factory = factory

    async def run(self, function: Callable[[_connection.Connection], T]) -> T:
        """Calls `function` with the blocking connection, on its thread, like one statement."""
        return await self._worker.call(functools.partial(function, self._blocking),
                                       self._blocking._abort)

    async def _run_statement(self, method: Callable[[str, Any], _cursor.Cursor], sql: str,
                             values: Any) -> Cursor:
        return Cursor(self, await self._worker.call(
            functools.partial(method, sql, values),
            functools.partial(_abort_statement, self._blocking, sql)))

    async def execute(self, sql: str, parameters: Any = (), /) -> Cursor:
        return await self._run_statement(self._blocking.execute, sql, parameters)

    async def executemany(self, sql: str, rows: Iterable[Any], /) -> Cursor:
        return await self._run_statement(self._blocking.executemany, sql, rows)

    async def executescript(self, script: str, /) -> Cursor:
        return Cursor(self, await self.run(lambda db: db.executescript(script)))

    async def commit(self) -> None:
        """If it is cancelled, a second call waits for the outcome, and raises if it has failed."""
        await self._worker.call(self._blocking.commit)

    async def rollback(self) -> None:
        await self._worker.call(self._blocking.rollback)

    async def close(self) -> None:
        """Rolls back the open transaction, and ends the thread."""
        await self._worker.close()

    async def __aenter__(self) -> Connection:
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *details: object) -> Literal[False]:
        end = functools.partial(self._blocking.__exit__, kind)
        if kind is None or issubclass(kind, Exception):
            await self._worker.call(end)
        else:  # A cancelled task does not wait for its statement.
            self._worker.post(end)
        return False


async def connect(hosts: Hosts, **options: Any) -> Connection:
    """Takes the options of lockstep.connect(). It sends no request, and cannot be cancelled."""
    options["check_same_thread"] = False
    return Connection(_connection.connect(hosts, **options))


async def run_transaction(connection: Connection, function: Callable[[Connection], Awaitable[T]], *,
                          immediate: bool = False, exclusive: bool = False,
                          timeout: float | None = None) -> T:
    """Is lockstep.run_transaction() for an `async def` function. A cancellation is not retried."""
    blocking, worker = connection._blocking, connection._worker
    attempts = Attempts(blocking._stream.timeout if timeout is None else timeout)
    own = OwnTransactions(blocking)
    try:
        await worker.call(own.enter)
        while True:
            try:
                with attempts.reading():
                    async with connection:
                        await connection.execute(
                            own.begin_statement(immediate, exclusive or attempts.is_starving))
                        return await function(connection)
            except Exception as error:
                if (pause := attempts.pause_after(error)) is None:
                    raise
            await asyncio.sleep(pause)
    finally:
        worker.post(own.leave)
