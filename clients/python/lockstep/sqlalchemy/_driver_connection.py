"""The `driver_connection` of the asynchronous dialect, which can be awaited or used without await.

In a coroutine it is a connection of lockstep.aio. In code that SQLAlchemy runs synchronously, such
as the function of run_sync() or a listener, each call takes effect before it returns, as with the
blocking client. Its result can still be awaited, because such code may pass it to await_only().
"""
from __future__ import annotations

import asyncio
import contextlib
import functools
import sqlite3
from collections.abc import Callable, Generator
from typing import Any, Literal

from sqlalchemy.exc import MissingGreenlet
from sqlalchemy.util import await_only

from .. import aio
from .._awaitable import mark_as_coroutine_function
from .._connection import Connection
from .._cursor import Cursor


class _Finished:
    """Behaves like a coroutine that has nothing left to do but to return `_outcome()`."""

    def _outcome(self) -> Any:
        return None

    def __await__(self) -> Generator[Any, None, Any]:
        yield from ()
        return self._outcome()

    def send(self, value: None) -> None:
        raise StopIteration(self._outcome())

    def throw(self, error: BaseException, *details: object) -> None:
        raise error


class _FinishedCall(_Finished):
    def close(self) -> None:
        pass


class _FinishedCursor(_Finished, Cursor):
    """Is mixed into a blocking cursor. Awaiting that gives the cursor of lockstep.aio."""

    def _outcome(self) -> aio.Cursor:
        return aio.Cursor(getattr(self.connection, "driver_connection"), self)

    def __next__(self) -> Any:
        """A task calls this in place of send() if its coroutine is an iterator."""
        with contextlib.suppress(RuntimeError):  # This thread may have no event loop.
            if (task := asyncio.current_task()) and id(task.get_coro()) == id(self):
                self.send(None)
        return super().__next__()

    async def __aenter__(self) -> aio.Cursor:
        return self._outcome()

    async def __aexit__(self, *details: object) -> None:
        self.close()


@functools.cache
def _awaitable_class(cursor_class: type) -> type:
    return type(cursor_class.__name__, (cursor_class, _FinishedCursor), {})


def _is_run_synchronously() -> bool:
    """The test suspends no task, because its awaitable is ready."""
    try:
        await_only(_FinishedCall())
    except MissingGreenlet:
        return False
    return True


def _in_both_forms(method: Callable[..., Any]) -> Any:
    @functools.wraps(method)
    def wrapper(*arguments: Any, **options: Any) -> Any:
        if not _is_run_synchronously():
            return method(*arguments, **options)
        result = await_only(method(*arguments, **options))
        if result is None:
            return _FinishedCall()
        cursor = result._cursor
        cursor.__class__ = _awaitable_class(cursor.__class__)
        return cursor
    mark_as_coroutine_function(wrapper)
    return wrapper


class _BlockingClasses(Connection, sqlite3.Connection):  # type: ignore[misc]
    """Has no instances. It names the classes for which a listener may test."""


class DriverConnection(aio.Connection):
    """It also has the attributes that only the blocking connection defines."""

    execute = _in_both_forms(aio.Connection.execute)
    executemany = _in_both_forms(aio.Connection.executemany)
    executescript = _in_both_forms(aio.Connection.executescript)
    commit = _in_both_forms(aio.Connection.commit)
    rollback = _in_both_forms(aio.Connection.rollback)
    close = _in_both_forms(aio.Connection.close)
    create_function = _in_both_forms(aio.Connection.create_function)
    enable_load_extension = load_extension = create_function
    _default_cursor = _in_both_forms(aio.Connection.cursor)
    _autocommit = aio._forwarded("_blocking", "_autocommit", is_settable=True)

    def cursor(self, factory: Any = None) -> Any:
        """Only the blocking form takes a factory."""
        return self._blocking.cursor(factory) if factory else self._default_cursor()

    mark_as_coroutine_function(cursor)

    @property  # type: ignore[misc]
    def __class__(self) -> type[Any]:
        return _BlockingClasses

    def __getattr__(self, name: str) -> Any:
        return getattr(object.__getattribute__(self, "_blocking"), name)

    def __enter__(self) -> DriverConnection:
        self._blocking.__enter__()
        return self

    def __exit__(self, kind: type[BaseException] | None, *details: object) -> Literal[False]:
        return self._blocking.__exit__(kind)
