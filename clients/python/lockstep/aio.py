"""The client for asyncio, with the interface of aiosqlite. Each connection runs a blocking one on a
thread of its own.

A cancelled call returns at once, and the thread cleans up after it:
  - commit(), rollback() and close() still run to their end, so a commit takes effect at most once.
  - A statement is stopped on the server. Its transaction is then rolled back, and refuses
    statements until rollback(), so that a task which catches the cancellation cannot commit a part.
"""
from __future__ import annotations

import asyncio
import functools
import weakref
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from typing import Any, Literal, NoReturn, TypeVar

from . import (PARSE_COLNAMES, PARSE_DECLTYPES, DatabaseError, DataError, Error, IntegrityError,
               InterfaceError, InternalError, NotSupportedError, OperationalError,
               OutcomeUnknownError, ProgrammingError, RetryableError, Row, Warning, _connection,
               _cursor, paramstyle, register_adapter, register_converter, sqlite_version,
               sqlite_version_info)
from ._awaitable import opening
from ._cluster import Hosts
from ._connection import Attempts, OwnTransactions
from ._sql import parse
from ._worker import Worker

__all__ = [
    "Connection", "Cursor", "DataError", "DatabaseError", "Error", "IntegrityError",
    "InterfaceError", "InternalError", "NotSupportedError", "OperationalError",
    "OutcomeUnknownError", "PARSE_COLNAMES", "PARSE_DECLTYPES", "ProgrammingError",
    "RetryableError", "Row", "Warning", "connect", "paramstyle", "register_adapter",
    "register_converter", "run_transaction", "sqlite_version", "sqlite_version_info"]

T = TypeVar("T")

_ROWS_PER_TURN = 1000  # Other tasks run after this many rows have been decoded.
# Assigning to one of these would look like a change of a setting. Other names are the user's.
_FIXED_NAMES = frozenset({"cached_statements", "check_same_thread", "cluster_id", "detect_types",
                          "node_timeout", "sqlite_version", "timeout"})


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


def _forwarded(target: str, name: str, is_settable: bool = False) -> Any:
    """Returns a property for an attribute of the blocking object that needs no request."""
    def assign(self: object, value: object) -> None:
        if not is_settable:
            raise AttributeError(f"the attribute {name!r} is read-only")
        setattr(getattr(self, target), name, value)
    return property(lambda self: getattr(getattr(self, target), name), assign)


class _Default(int):
    """Shows the initial arraysize in a signature, and stands for the cursor's current one."""


class Cursor:
    """Runs statements. A result arrives whole, so fetching sends no request."""

    description: _cursor.Description | None = _forwarded("_cursor", "description")
    rowcount: int = _forwarded("_cursor", "rowcount")
    lastrowid: int | None = _forwarded("_cursor", "lastrowid")
    arraysize: int = _forwarded("_cursor", "arraysize", is_settable=True)
    row_factory: _cursor.RowFactory = _forwarded("_cursor", "row_factory", is_settable=True)

    def __init__(self, connection: Connection, cursor: _cursor.Cursor) -> None:
        self.connection = connection
        self._cursor = cursor

    async def execute(self, sql: str, parameters: Any = None) -> Cursor:
        await self.connection._run_statement(self._cursor.execute, sql, _or_empty(parameters))
        return self

    async def executemany(self, sql: str, parameters: Iterable[Any]) -> Cursor:
        await self.connection._run_statement(self._cursor.executemany, sql, parameters)
        return self

    async def executescript(self, sql_script: str) -> Cursor:
        await self.connection.run(lambda _: self._cursor.executescript(sql_script))
        return self

    async def fetchone(self) -> Any:
        return self._cursor.fetchone()

    async def fetchmany(self, size: int | None = _Default(1)) -> list[Any]:
        return self._cursor.fetchmany(None if isinstance(size, _Default) else size)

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

    async def close(self) -> None:
        self._cursor.close()

    async def __aenter__(self) -> Cursor:
        return self

    async def __aexit__(self, *details: object) -> None:
        await self.close()


def _or_empty(parameters: Any) -> Any:
    return () if parameters is None else parameters


class Connection:
    """Is returned by connect(). As with sqlite3, `async with connection` commits or rolls back, and
    does not close. Tasks that share a connection share its transaction. Dropping it closes it.
    """

    # After a cancellation, this is up to date only once another call has returned.
    in_transaction: bool = _forwarded("_blocking", "in_transaction")
    read_level: str = _forwarded("_blocking", "read_level")
    row_factory: _cursor.RowFactory = _forwarded("_blocking", "row_factory", is_settable=True)
    text_factory: Callable[[bytes], Any] = _forwarded("_blocking", "text_factory", is_settable=True)

    def __init__(self, connection: _connection.Connection, worker: Worker | None = None) -> None:
        """With a `worker`, the thread belongs to the caller."""
        self._blocking = connection
        self._worker = worker or Worker(connection.close)
        if not worker:
            self._finalizer = weakref.finalize(self, self._worker.stop)

    def __repr__(self) -> str:
        return repr(self._blocking).replace("lockstep.", "lockstep.aio.", 1)

    def __setattr__(self, name: str, value: object) -> None:
        if name in _FIXED_NAMES:
            raise AttributeError(f"{name} cannot be changed after connect()")
        super().__setattr__(name, value)

    def _assign(self, name: str, value: object) -> None:
        """As with sqlite3, an assignment that turns autocommit on commits the open transaction."""
        self._worker.call_blocking(lambda: setattr(self._blocking, name, value), f"set {name}")

    @property
    def isolation_level(self) -> str | None:
        return self._blocking.isolation_level

    @isolation_level.setter
    def isolation_level(self, level: str | None) -> None:
        self._assign("isolation_level", level)

    @property
    def autocommit(self) -> int:
        return self._blocking.autocommit

    @autocommit.setter
    def autocommit(self, mode: int) -> None:
        self._assign("autocommit", mode)

    @property
    def total_changes(self) -> int:
        """Blocks the event loop for one request."""
        return self._worker.call_blocking(lambda: self._blocking.total_changes,
                                          "read total_changes")

    async def run(self, function: Callable[[_connection.Connection], T]) -> T:
        """Calls `function` with the blocking connection, on its thread, like one statement."""
        return await self._worker.call(functools.partial(function, self._blocking),
                                       self._blocking._abort)

    async def _run_statement(self, method: Callable[[str, Any], _cursor.Cursor], sql: str,
                             values: Any) -> _cursor.Cursor:
        return await self._worker.call(functools.partial(method, sql, values),
                                       functools.partial(_abort_statement, self._blocking, sql))

    @opening()
    async def cursor(self) -> Cursor:
        return Cursor(self, await self._worker.call(self._blocking.cursor))

    @opening()
    async def execute(self, sql: str, parameters: Any = None) -> Cursor:
        return Cursor(self, await self._run_statement(self._blocking.execute, sql,
                                                      _or_empty(parameters)))

    @opening()
    async def executemany(self, sql: str, parameters: Iterable[Any]) -> Cursor:
        return Cursor(self, await self._run_statement(self._blocking.executemany, sql, parameters))

    @opening()
    async def executescript(self, sql_script: str) -> Cursor:
        return Cursor(self, await self.run(lambda db: db.executescript(sql_script)))

    @opening(closes=False)
    async def execute_fetchall(self, sql: str, parameters: Any = None) -> list[Any]:
        return await (await self.execute(sql, parameters)).fetchall()

    @opening(closes=False)
    async def execute_insert(self, sql: str, parameters: Any = None) -> Any:
        """Returns the row of `SELECT last_insert_rowid()`, without a request that could fail."""
        cursor = (await self.execute(sql, parameters))._cursor
        cursor._set_rows({"cols": [{"name": "last_insert_rowid()", "decltype": None}],
                          "rows": [[{"type": "integer", "value": str(cursor.lastrowid)}]]})
        return cursor.fetchone()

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

    def interrupt(self) -> NoReturn:
        raise NotSupportedError("interrupt() is not supported; cancel the task that awaits the "
                                "statement, which stops it on the server")

    async def _needs_local_sqlite(self, *arguments: object, **options: object) -> None:
        self._blocking.create_function()  # It raises, except in some listeners of SQLAlchemy.

    create_function = enable_load_extension = load_extension = _needs_local_sqlite
    backup = set_authorizer = set_progress_handler = _connection.Connection._needs_local_sqlite
    iterdump = set_trace_callback = _connection.Connection._is_unsupported


@opening()
async def connect(hosts: Hosts, *, iter_chunk_size: int = 0, **options: Any) -> Connection:
    """Takes the options of lockstep.connect(). It sends no request, and cannot be cancelled.

    As with aiosqlite, `async with connect(...)` closes the connection, and does not commit.
    `iter_chunk_size` has no effect, because a result arrives whole.
    """
    options["check_same_thread"] = False
    return Connection(_connection.connect(hosts, **options))


async def run_transaction(connection: Connection, function: Callable[[Connection], Awaitable[T]], *,
                          immediate: bool = False, exclusive: bool = False,
                          timeout: float | None = None) -> T:
    """Is lockstep.run_transaction() for an `async def` function. A cancellation is not retried."""
    blocking, worker = connection._blocking, connection._worker
    attempts = Attempts(blocking._stream.timeout if timeout is None else timeout)
    own = OwnTransactions(blocking)
    is_cancelled = False
    try:
        await worker.call(own.enter)
        while True:
            try:
                with attempts.running():
                    async with connection:
                        await connection.execute(
                            own.begin_statement(immediate, exclusive or attempts.is_starving))
                        return await function(connection)
            except Exception as error:
                if (pause := attempts.pause_after(error)) is None:
                    raise
            await asyncio.sleep(pause)
    except (asyncio.CancelledError, GeneratorExit):
        is_cancelled = True
        raise
    finally:
        if is_cancelled or worker.is_stopped:
            worker.post(own.leave)
        else:  # The caller may read `autocommit` next.
            await worker.call(own.leave)
