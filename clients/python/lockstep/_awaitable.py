"""Makes the result of a coroutine function usable with both `await` and `async with`."""
from __future__ import annotations

import asyncio
import functools
import inspect
import sys
from collections.abc import Callable, Coroutine, Generator
from typing import TYPE_CHECKING, Any, TypeVar

if TYPE_CHECKING:
    from typing_extensions import ParamSpec

    P = ParamSpec("P")

T = TypeVar("T")


class Opening(Coroutine[Any, Any, T]):
    """A coroutine, so that it can become a task. `async with` closes its result, unless that is a
    row or a list of rows.
    """

    def __init__(self, coroutine: Coroutine[Any, Any, T], closes: bool) -> None:
        self._coroutine, self._closes = coroutine, closes
        self._result: Any = None

    def __getattr__(self, name: str) -> Any:
        """asyncio and anyio inspect a task's coroutine through attributes such as cr_frame."""
        return getattr(self._coroutine, name)

    def __await__(self) -> Generator[Any, None, T]:
        return self._coroutine.__await__()

    def send(self, value: Any) -> Any:
        return self._coroutine.send(value)

    def throw(self, *exception: Any) -> Any:
        return self._coroutine.throw(*exception)

    def close(self) -> None:
        self._coroutine.close()

    async def __aenter__(self) -> T:
        result = self._result = await self._coroutine
        return result

    async def __aexit__(self, *details: object) -> None:
        if self._closes:
            await self._result.close()


def opening(closes: bool = True) -> Callable[[Callable[P, Coroutine[Any, Any, T]]],
                                             Callable[P, Opening[T]]]:
    def decorate(function: Callable[P, Coroutine[Any, Any, T]]) -> Callable[P, Opening[T]]:
        @functools.wraps(function)
        def wrapper(*arguments: P.args, **options: P.kwargs) -> Opening[T]:
            return Opening(function(*arguments, **options), closes)
        mark_as_coroutine_function(wrapper)
        return wrapper
    return decorate


def mark_as_coroutine_function(function: Any) -> None:
    """unittest.mock and asgiref treat a function as asynchronous only if it has this mark."""
    if mark := getattr(inspect, "markcoroutinefunction", None):  # It came with Python 3.12.
        mark(function)
    elif sys.version_info >= (3, 11):  # Here the flag no longer changes how the function runs.
        code = function.__code__
        function.__code__ = code.replace(co_flags=code.co_flags | inspect.CO_COROUTINE)
    else:
        function._is_coroutine = getattr(asyncio.coroutines, "_is_coroutine")
