"""Lets the programs of test_differential.py, which are not asynchronous, use lockstep.aio."""
import asyncio
import inspect
import threading

from lockstep import aio

# A step with one of these uses a part of sqlite3 that aiosqlite does not have either.
MISSING = ("setinputsizes", "getlimit", "db.cursor(lambda")

_loop = asyncio.new_event_loop()
_END = object()


def connect(hosts, **options):
    return Awaited(_loop.run_until_complete(aio.connect(hosts, **options)))


class Awaited:
    """Wraps a connection or cursor, and runs each of its coroutines to the end."""

    def __init__(self, target, connection=None):
        vars(self).update(_target=target, _connection=connection or self)

    def _finish(self, value):
        if inspect.isawaitable(value):
            value = _loop.run_until_complete(value)
        for wrapper in (self, self._connection):
            if value is wrapper._target:
                return wrapper
        return Awaited(value, self._connection) if isinstance(value, aio.Cursor) else value

    def _in_this_thread(self):
        """The iterator of executemany runs on the connection's thread, and cannot await."""
        if threading.current_thread() is threading.main_thread():
            return self._target
        return self._target._blocking if self is self._connection else self._target._cursor

    def __getattr__(self, name):
        value = getattr(self._in_this_thread(), name)
        if inspect.ismethod(value):
            return lambda *arguments: self._finish(value(*arguments))
        return self._finish(value)

    def __setattr__(self, name, value):
        setattr(self._target, name, value)

    def __iter__(self):
        return self

    def __next__(self):
        target = self._in_this_thread()
        row = self._finish(_first(target)) if target is self._target else next(target, _END)
        if row is _END:
            raise StopIteration
        return row

    def __enter__(self):
        return self.__getattr__("__aenter__")()

    def __exit__(self, *details):
        return self.__getattr__("__aexit__")(*details)


async def _first(cursor):
    async for row in cursor:
        return row
    return _END
