"""Runs a function in a serializable transaction, and again if that transaction is lost."""
from __future__ import annotations

import contextlib
from collections.abc import Callable
from typing import Any, TypeVar

from sqlalchemy.engine import Connection
from sqlalchemy.orm import Session, scoped_session

from .._cluster import TIMEOUT
from .._connection import Attempts, is_retryable
from .._errors import ProgrammingError
from ._dialect import LockstepDialect
from ._objects import StoredObjects, listening

T = TypeVar("T")


def run_transaction(target: Any, function: Callable[[Any], T], *, timeout: float = TIMEOUT,
                    exclusive: bool = False) -> T:
    """Calls `function` in a transaction, commits it, and returns the function's result.

    `target` is a Session, scoped_session or sessionmaker, and `function` then gets a Session. With
    an Engine or a Connection, it gets a Connection. After a conflict or a failover the function is
    called again, so it should have no effects outside the database. The objects that a failed
    attempt inserted lose their keys. With `exclusive`, or after six conflicts, the transaction
    begins with BEGIN EXCLUSIVE.
    """
    return run_attempts(target, function, timeout, exclusive)


def run_attempts(target: Any, function: Callable[[Any], T], timeout: float, exclusive: bool,
                 sleep: Callable[[float], object] | None = None) -> T:
    if isinstance(target, scoped_session):
        target = target()
    if isinstance(target, (Session, Connection)) and target.in_transaction():
        raise ProgrammingError("run_transaction() cannot repeat a part of a transaction; "
                               "commit or roll back the open one first")
    attempts = Attempts(timeout)

    def run_once() -> T:
        attempt = _Attempt(exclusive or attempts.is_starving)
        try:
            return attempt.run(target, function)
        except Exception as error:
            if is_retryable(error) and attempt.is_atomic:
                attempt.objects.restore()
            raise
    return attempts.run(run_once, sleep)


class _Attempt:
    def __init__(self, is_exclusive: bool) -> None:
        self.objects = StoredObjects()
        self.is_atomic = True  # It is false at the level AUTOCOMMIT, where rows and keys stay.
        self._is_exclusive = is_exclusive

    def run(self, target: Any, function: Callable[[Any], T]) -> T:
        # The listeners outlast the transaction, because its commit flushes.
        with contextlib.ExitStack() as listeners, target.begin() as opened:
            given = target if isinstance(target, (Session, Connection)) else opened
            if isinstance(given, Session):
                listeners.enter_context(self.objects.recording(given))
                listeners.enter_context(listening(
                    given, "after_begin", lambda _, __, connection: self._begin(connection)))
            elif isinstance(given, Connection):
                self._begin(given)
            result = function(given)
        return result

    def _begin(self, connection: Any) -> None:
        if isinstance(connection.dialect, LockstepDialect):
            self.is_atomic &= connection.dialect.begin_serializable(connection.connection,
                                                                    self._is_exclusive)
