"""Django's SQL compilers, with locking reads and with inserts that fit into a request."""
import copy
import math
from collections.abc import Callable
from typing import Any

from django.db import transaction
from django.db.models.sql import compiler
from django.db.models.sql.compiler import SQLAggregateCompiler, SQLDeleteCompiler, SQLUpdateCompiler

from . import keys
from .operations import PARAMETERS_MAX

__all__ = ["SQLAggregateCompiler", "SQLCompiler", "SQLDeleteCompiler", "SQLInsertCompiler",
           "SQLUpdateCompiler"]

# The server's limit on a request depends on its memory. This length of all text and blobs in an
# INSERT is far below it, and large enough that further requests cost little.
INSERT_LENGTH_MAX = 4 << 20


class SQLCompiler(compiler.SQLCompiler):
    """Takes the writer for select_for_update().

    The feature has_select_for_update stays off, because Django would then refuse calls that work
    with SQLite, such as those outside a transaction.
    """

    def execute_sql(self, *args: Any, **kwargs: Any) -> Any:
        if not self.query.select_for_update:
            return super().execute_sql(*args, **kwargs)
        with self.connection.execute_wrapper(self._lock_and_execute):
            return super().execute_sql(*args, **kwargs)

    def _lock_and_execute(self, execute: Callable[..., Any], sql: str, parameters: Any, many: bool,
                          context: dict[str, Any]) -> Any:
        self.connection.validate_no_broken_transaction()
        if not self.connection.get_autocommit():
            with self.connection.wrap_database_errors:
                context["cursor"].connection._take_writer()
        return execute(sql, parameters, many, context)


class _TooLarge(Exception):
    def __init__(self, parts: int) -> None:
        self.parts = parts


class SQLInsertCompiler(compiler.SQLInsertCompiler):
    """Splits a batch that is too large.

    Django sizes a batch by the number of fields, but a value can be long, and an expression can
    have many parameters.
    """

    _may_split = False

    def as_sql(self) -> Any:
        statements = super().as_sql()
        if self._may_split:
            parts = max((_parts_needed(parameters) for _, parameters in statements), default=1)
            if parts > 1:
                raise _TooLarge(parts)
        return statements

    def execute_sql(self, returning_fields: Any = None) -> Any:
        instances = self.query.objs
        keys.note_insert(self.connection.alias, instances)
        self._may_split = len(instances) > 1
        try:
            return super().execute_sql(returning_fields)
        except _TooLarge as error:
            size = math.ceil(len(instances) / error.parts)
        rows = []
        with transaction.atomic(self.connection.alias, savepoint=False):
            for start in range(0, len(instances), size):
                part = copy.copy(self.query)
                part.objs = instances[start:start + size]
                rows += part.get_compiler(connection=self.connection).execute_sql(returning_fields)
        return rows


def _parts_needed(parameters: Any) -> int:
    length = sum(len(each) for each in parameters
                 if isinstance(each, (str, bytes, bytearray, memoryview)))
    return math.ceil(max(len(parameters) / PARAMETERS_MAX, length / INSERT_LENGTH_MAX))
