"""A dialect for SQLAlchemy 1.4 and 2.0, for URLs such as lockstep://user:password@db1,db2,db3/."""
from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

from sqlalchemy.dialects import registry
from sqlalchemy.engine import Connection
from sqlalchemy.orm import Session, scoped_session

from .._cluster import TIMEOUT
from .._connection import retry
from .._errors import ProgrammingError
from ._dialect import LockstepDialect

__all__ = ["LockstepDialect", "run_transaction"]

T = TypeVar("T")

# An installed package has entry points for these names. A copied one is found once it is imported.
registry.register("lockstep", __name__, "LockstepDialect")
registry.register("sqlite.lockstep", __name__, "LockstepDialect")


def run_transaction(target: Any, function: Callable[[Any], T], *, timeout: float = TIMEOUT) -> T:
    """Calls `function` in a transaction, commits it, and returns the function's result.

    `target` is a Session, scoped_session or sessionmaker, and `function` then gets a Session. With
    an Engine or a Connection, it gets a Connection. After a conflict or a failover the function is
    called again, so it should have no effects outside the database.
    """
    if isinstance(target, scoped_session):
        target = target()
    is_open = isinstance(target, (Session, Connection))
    if is_open and target.in_transaction():
        raise ProgrammingError("run_transaction() cannot repeat a part of a transaction; "
                               "commit or roll back the open one first")

    def attempt() -> T:
        with target.begin() as opened:
            return function(target if is_open else opened)
    return retry(attempt, timeout=timeout)
