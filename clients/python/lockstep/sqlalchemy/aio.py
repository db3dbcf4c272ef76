"""The dialect for create_async_engine(), for the schemes lockstep and lockstep+aio.

It is the blocking dialect, whose calls run on a thread of their connection. A cancellation has the
effects that lockstep.aio describes, and SQLAlchemy then discards the connection.
"""
from __future__ import annotations

import asyncio
import functools
import sys
import types
from collections.abc import Awaitable, Callable
from typing import Any, TypeVar

from sqlalchemy.dialects.sqlite.base import SQLiteExecutionContext
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine, AsyncSession, async_scoped_session
from sqlalchemy.pool import AsyncAdaptedQueuePool
from sqlalchemy.util import await_only, greenlet_spawn

import lockstep

from .. import aio
from .._cluster import TIMEOUT
from .._cursor import Cursor
from .._worker import Worker
from ._connection import ListenedConnection
from ._dialect import LockstepDialect, _unwrap
from ._driver_connection import DriverConnection
from ._retry import run_attempts

__all__ = ["AsyncLockstepDialect", "run_transaction"]

T = TypeVar("T")


def _on_thread(method: Callable[..., Any], connection_of: Callable[..., Any],
               must_run: bool = False, cleans_up: bool = False) -> Any:
    """Wraps a blocking method. `connection_of` gets its first two arguments.

    A cancelled task does not wait for a method that `cleans_up`, which is queued behind its call.
    """
    @functools.wraps(method)
    def wrapper(*arguments: Any, **options: Any) -> Any:
        connection = connection_of(*arguments[:2])
        worker = connection._worker
        if worker is None or worker.is_current:
            return method(*arguments, **options)
        call = functools.partial(method, *arguments, **options)
        if cleans_up and isinstance(sys.exc_info()[1], asyncio.CancelledError):
            return worker.post(call)
        return await_only(worker.call(call, None if must_run or cleans_up else connection._abort))
    return wrapper


def _itself(connection: Any, _: object = None) -> Any:
    return connection


def _of_cursor(cursor: Cursor, _: object = None) -> Any:
    return cursor.connection


def _of_given_cursor(_: object, cursor: Cursor) -> Any:
    return cursor.connection


def _with_pooled(method: Callable[..., Any], **options: bool) -> Any:
    """Wraps a method of the dialect. The pool may empty its wrapper before the thread runs it."""
    on_thread = _on_thread(method, lambda _, connection: connection, **options)
    return lambda dialect, pooled, *rest: on_thread(dialect, _unwrap(pooled)[0], *rest)


class _Cursor(Cursor):
    execute = _on_thread(Cursor.execute, _of_cursor)
    executemany = _on_thread(Cursor.executemany, _of_cursor)
    executescript = _on_thread(Cursor.executescript, _of_cursor)

    async def _async_soft_close(self) -> None:
        """SQLAlchemy 2.0 calls this to free a cursor on the server, where there is none."""


class _Connection(ListenedConnection):
    """Listeners and raw_connection() call these methods without the dialect."""

    _worker: Worker | None = None

    def __init__(self, *arguments: Any, **options: Any) -> None:
        options["check_same_thread"] = False
        super().__init__(*arguments, **options)
        self._worker = Worker(functools.partial(self._stream.rollback, closes=True))

    @classmethod
    def adopt(cls, driver: object) -> _Connection:
        """Takes over a connection of lockstep.aio, with its thread, settings and transaction."""
        if not isinstance(driver, aio.Connection) or (
                type(driver._blocking) is not lockstep.Connection):
            raise lockstep.InterfaceError(
                "async_creator must return a new connection of lockstep.aio.connect(), without "
                f"the option factory, but it returned {driver!r}")
        connection: Any = driver._blocking
        connection.__class__ = cls
        # From now on the thread ends with `connection`, so it must not keep that alive.
        driver._finalizer.detach()
        driver._worker.closer = functools.partial(connection._stream.rollback, closes=True)
        driver.__class__ = DriverConnection
        connection._worker, connection.driver_connection = driver._worker, driver
        return connection  # type: ignore[no-any-return]

    @functools.cached_property
    def driver_connection(self) -> aio.Connection:
        """The same connection with the methods of lockstep.aio."""
        return DriverConnection(self, self._worker)

    def run_async(self, function: Callable[[aio.Connection], Awaitable[T]]) -> T:
        """Lets a listener await a coroutine of `driver_connection`."""
        async def call() -> T:
            return await function(self.driver_connection)
        result: T = await_only(call())
        return result

    def cursor(self, factory: Any = _Cursor) -> Any:
        return super().cursor(factory)

    commit = _on_thread(ListenedConnection.commit, _itself, must_run=True)
    rollback = _on_thread(ListenedConnection.rollback, _itself, cleans_up=True)
    _set_autocommit = _on_thread(ListenedConnection._set_autocommit, _itself, cleans_up=True)
    _ask_server = _on_thread(ListenedConnection._ask_server, _itself)
    total_changes: Any = property(_on_thread(
        getattr(ListenedConnection.total_changes, "fget"), _itself))
    cluster_id: Any = property(_on_thread(getattr(ListenedConnection.cluster_id, "fget"), _itself))

    def _post_if_untouched(self, function: Callable[[], object]) -> bool:
        """Queues `function` without waiting if no statement has run in the transaction, if any.

        The pool resets such a connection when it is returned. It loses the connection's place for
        good if the task is cancelled during the reset, so the reset must not suspend the task.
        """
        worker = self._worker
        if not worker or worker.is_current or worker.is_stopped or not self._stream.is_untouched:
            return False
        worker.post(function)
        return True

    def _set_isolation_level(self, level: str | None) -> None:
        """None also commits. The pool sets it to restore the level AUTOCOMMIT."""
        if level is None and self._post_if_untouched(self.commit):
            self._isolation_level = None
        else:
            getattr(ListenedConnection.isolation_level, "fset")(self, level)

    isolation_level: Any = property(lambda self: self._isolation_level, _set_isolation_level)

    def close(self) -> None:
        if self._worker and not self._worker.is_stopped:
            try:
                await_only(self._worker.close())
            finally:
                self.terminate()  # There may be no event loop to wait in.

    def terminate(self) -> None:
        if self._worker:
            self._worker.stop()

    __del__ = terminate


class _Module(types.ModuleType):
    """Is the package lockstep, except that SQLAlchemy 2.0 can pass it an async_creator."""

    def __getattr__(self, name: str) -> Any:
        return getattr(lockstep, name)

    def connect(self, *arguments: Any, async_creator_fn: Callable[[], Awaitable[Any]] | None = None,
                **options: Any) -> lockstep.Connection:
        if async_creator_fn:
            return _Connection.adopt(await_only(async_creator_fn()))
        return lockstep.connect(*arguments, **options)


class _ExecutionContext(SQLiteExecutionContext):
    def create_server_side_cursor(self) -> Any:
        """stream() needs this. Every cursor decodes its rows only as they are fetched."""
        return self.create_default_cursor()


class AsyncLockstepDialect(LockstepDialect):
    is_async = True
    has_terminate = True
    supports_server_side_cursors = True
    supports_statement_cache = True
    execution_ctx_cls = _ExecutionContext

    @classmethod
    def import_dbapi(cls) -> types.ModuleType:
        return _Module("lockstep")

    dbapi = import_dbapi  # This is the method's name in SQLAlchemy 1.4.

    @classmethod
    def get_pool_class(cls, url: Any) -> Any:
        return AsyncAdaptedQueuePool

    def create_connect_args(self, url: Any) -> tuple[list[Any], dict[str, Any]]:
        arguments, options = super().create_connect_args(url)
        return arguments, options | {"factory": _Connection}

    def get_driver_connection(self, connection: Any) -> Any:
        return connection.driver_connection

    def do_terminate(self, pooled: Any) -> None:
        getattr(pooled, "dbapi_connection", pooled).terminate()

    def do_rollback(self, pooled: Any) -> None:
        connection: Any
        connection, state = _unwrap(pooled)
        if state.after_transaction or not connection._post_if_untouched(
                functools.partial(super().do_rollback, connection)):
            self._await_rollback(connection)

    # Each of these runs whole on the thread, so a cancellation cannot separate its steps.
    _begin = _with_pooled(LockstepDialect._begin)
    begin_serializable = _with_pooled(LockstepDialect.begin_serializable)
    do_commit = _with_pooled(LockstepDialect.do_commit, must_run=True)
    _await_rollback = _with_pooled(LockstepDialect.do_rollback, cleans_up=True)
    do_execute = _on_thread(LockstepDialect.do_execute, _of_given_cursor)
    do_executemany = _on_thread(LockstepDialect.do_executemany, _of_given_cursor)


async def run_transaction(target: Any, function: Callable[[Any], Awaitable[T]], *,
                          timeout: float = TIMEOUT, exclusive: bool = False) -> T:
    """Is lockstep.sqlalchemy.run_transaction() for an `async def` function.

    `target` is an AsyncSession, or a maker or registry of them, and `function` then gets an
    AsyncSession. With an AsyncEngine or an AsyncConnection, it gets an AsyncConnection.
    """
    if isinstance(target, async_scoped_session):
        target = target()
    if not isinstance(target, (AsyncSession, AsyncConnection)):
        async with target.connect() if isinstance(target, AsyncEngine) else target() as opened:
            return await run_transaction(opened, function, timeout=timeout, exclusive=exclusive)
    blocking = target.sync_session if isinstance(target, AsyncSession) else target.sync_connection
    result: T = await greenlet_spawn(
        run_attempts, blocking, lambda _: await_only(function(target)), timeout, exclusive,
        lambda pause: await_only(asyncio.sleep(pause)))
    return result
