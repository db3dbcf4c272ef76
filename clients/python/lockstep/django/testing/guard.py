"""Keeps tests from writing to a configured cluster.

Django sets up a test database only for the aliases that a django.test.TestCase asks for. Any other
test would use the configured cluster, so its connections are read-only while tests run.
"""
import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import Any

from ... import OperationalError
from ..cursor import FormatCursor


def are_tests_running() -> bool:
    """Whether Django's setup_test_environment() is in effect. Every test runner calls it."""
    state = getattr(sys.modules.get("django.test.utils"), "_TestState", None)
    return hasattr(state, "saved_data")


class GuardedCursor(FormatCursor):
    """Explains the error that PRAGMA query_only causes."""

    def execute(self, sql: str, parameters: Any = None, /) -> Any:
        with _explained():
            return super().execute(sql, parameters)

    def executemany(self, sql: str, rows: Iterable[Any], /) -> Any:
        with _explained():
            return super().executemany(sql, rows)


@contextmanager
def _explained() -> Iterator[None]:
    try:
        yield
    except OperationalError as error:
        if error.sqlite_errorname == "SQLITE_READONLY":
            error.args = ("A test tried to write to the configured Lockstep cluster, which is "
                          "read-only during tests. To get a test database, derive the test from "
                          "django.test.TestCase and list the alias in its `databases`.",)
        raise
