"""Makes get_or_create() and update_or_create() safe against a concurrent call and a failover.

Django expects the second of two equal inserts to fail with IntegrityError. In concurrent mode both
succeed, and the transaction that commits later has a conflict. Django has no hook for a back end
here, so this module wraps the two methods. They are unchanged for other back ends.
"""
import functools
from collections.abc import Callable
from typing import Any

from django.db import OperationalError, connections, transaction
from django.db.models import QuerySet

import lockstep

from .._errors import RetryableError, unwrap


def install() -> None:
    QuerySet.get_or_create = _repeating(QuerySet.get_or_create)
    QuerySet.update_or_create = _repeating(QuerySet.update_or_create)


def _may_succeed(error: OperationalError) -> bool:
    """After UNAVAILABLE, the client has already waited for its whole timeout."""
    found = unwrap(error)
    return isinstance(found, RetryableError) and found.code != "UNAVAILABLE"


def _repeating(method: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(method)
    def wrapper(self: Any, /, *args: Any, **kwargs: Any) -> Any:
        try:
            return method(self, *args, **kwargs)
        except OperationalError as error:
            connection = connections[self.db]
            # A part of a transaction cannot be repeated, and a committed one must not be.
            if not (_may_succeed(error) and getattr(connection, "Database", None) is lockstep
                    and connection.get_autocommit() and not hasattr(error, "is_after_commit")):
                raise
        connection.begin_next_exclusively()
        with lockstep.linearizable_reads(), transaction.atomic(connection.alias):
            return method(self, *args, **kwargs)

    return wrapper
