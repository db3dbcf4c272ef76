"""Runs a function in an atomic block, and again if its transaction is lost."""
from __future__ import annotations

import functools
import time
from collections.abc import Callable
from typing import Any, TypeVar, cast, overload

from django.db import DEFAULT_DB_ALIAS, OperationalError, transaction

from .. import RetryableError
from .._cluster import TIMEOUT
from .._connection import Attempts
from .keys import SavedInstances

Function = TypeVar("Function", bound=Callable[..., Any])


@overload
def retry_atomic(function: Function, *, using: str | None = ..., timeout: float = ...,
                 exclusive: bool = ...) -> Function:
    ...


@overload
def retry_atomic(*, using: str | None = ..., timeout: float = ...,
                 exclusive: bool = ...) -> Callable[[Function], Function]:
    ...


def retry_atomic(function: Callable[..., Any] | None = None, *, using: str | None = None,
                 timeout: float = TIMEOUT, exclusive: bool = False) -> Any:
    """Like the decorator `transaction.atomic`, but repeats a call after a conflict or a failover.

    An attempt is repeated only if it certainly did not commit, for up to `timeout` seconds after
    the first failure. The instances that it inserted lose their keys. With `exclusive`, or after
    six conflicts, the transaction begins with BEGIN EXCLUSIVE. Inside another transaction the
    function runs once, because only a whole transaction can be repeated. The function is
    serializable also with the option READ_COMMITTED. With other database back ends this equals
    `transaction.atomic`.
    """
    if function is None:
        return functools.partial(retry_atomic, using=using, timeout=timeout, exclusive=exclusive)
    if not callable(function):
        raise TypeError(f"retry_atomic() takes a function, not {function!r}. Name a database "
                        "with using=.")
    return _retrying(function, using, timeout, exclusive)


def _retrying(function: Function, using: str | None, timeout: float, exclusive: bool) -> Function:
    @functools.wraps(function)
    def wrapper(*args: Any, **kwargs: Any) -> Any:
        if not transaction.get_autocommit(using):
            with transaction.atomic(using):
                _make_serializable(using)
                return function(*args, **kwargs)
        attempts = Attempts(max(timeout, 0))
        connection = transaction.get_connection(using)
        can_lock = hasattr(connection, "begin_next_exclusively")
        while True:
            if can_lock and (exclusive or attempts.is_starving):
                connection.begin_next_exclusively()
            attempt = _Attempt(using)
            try:
                with attempts.running():
                    return attempt.run(functools.partial(function, *args, **kwargs))
            except Exception:
                if attempt.loss is None:
                    raise
                attempt.saved.restore()
                if (pause := attempts.pause_after(attempt.loss)) is None:
                    raise
            time.sleep(pause)

    return cast(Function, wrapper)


def _make_serializable(using: str | None) -> None:
    connection = transaction.get_connection(using)
    if hasattr(connection, "make_serializable"):
        connection.make_serializable()


class _Attempt:
    """One transaction. `loss` is the retryable error that it met, if any.

    The error is noted where it arises. The function may catch it or raise another in its place,
    and an error of another database or of an on_commit() hook must not repeat this transaction.
    """

    def __init__(self, using: str | None) -> None:
        self.using = using
        self.loss: Exception | None = None
        self.saved = SavedInstances(using or DEFAULT_DB_ALIAS)
        self._is_committing = False

    def run(self, function: Callable[[], Any]) -> Any:
        try:
            with transaction.atomic(self.using):
                _make_serializable(self.using)
                transaction.on_commit(self._committed, self.using)
                with transaction.get_connection(self.using).execute_wrapper(self._execute):
                    with self.saved.recording():
                        result = function()
                if self.loss is not None:
                    raise self.loss
                self._is_committing = True
        except OperationalError as error:
            if self._is_committing:
                self._note(error)
            raise
        return result

    def _committed(self) -> None:
        self._is_committing = False

    def _execute(self, execute: Callable[..., Any], *statement: Any) -> Any:
        try:
            return execute(*statement)
        except OperationalError as error:
            self._note(error)
            raise

    def _note(self, error: Exception) -> None:
        if self.loss is None and isinstance(error.__cause__, RetryableError):
            self.loss = error
