"""SQL generation: SQLite's, with the server's functions and without the local library."""
from collections.abc import Iterable, Sequence
from typing import Any

from django.db.backends.sqlite3 import operations

from .. import PrepareProtocol, adapters
from .functions import FunctionOperations

PARAMETERS_MAX = 32766  # The server's limit for a statement.
# delete() sizes its batches like bulk_create(), and may add parameters of its own.
SPARE_PARAMETERS = 766
# The time of a bulk_update() grows with the square of its batch, and other writes wait for it.
UPDATE_PARAMETERS_MAX = 999


class DatabaseOperations(FunctionOperations, operations.DatabaseOperations):
    compiler_module = "lockstep.django.compiler"

    def bulk_batch_size(self, fields: Sequence[Any], objs: Sequence[Any]) -> int:
        if not fields:
            return len(objs)
        width = sum(map(_columns, fields))
        is_update = fields[0] in fields[1:]  # Only bulk_update() names the primary key twice.
        limit = UPDATE_PARAMETERS_MAX if is_update else PARAMETERS_MAX - SPARE_PARAMETERS
        return max(limit // width, 1)

    def bulk_insert_sql(self, fields: Any, placeholder_rows: Iterable[Iterable[str]]) -> str:
        """Django 3.2 would join the rows with UNION ALL, which allows only 500."""
        return "VALUES " + ", ".join(f"({', '.join(row)})" for row in placeholder_rows)

    def force_group_by(self) -> list[str]:
        """Only SQLite before 3.39 needs a GROUP BY before HAVING."""
        return []

    def _quote_params_for_last_executed_query(self, params: Sequence[Any]) -> tuple[str, ...]:
        """Django would ask the database, which doubles the requests when DEBUG is on."""
        return tuple(map(_literal, params))


def _columns(field: Any) -> int:
    is_composite_key = getattr(field, "primary_key", False) and field.column is None
    return len(field.fields) if is_composite_key else 1


def _literal(parameter: object) -> str:
    value = adapters.get((type(parameter), PrepareProtocol), lambda same: same)(parameter)
    if value is None:
        return "NULL"
    if isinstance(value, str):
        return "'" + value.replace("'", "''") + "'"
    if isinstance(value, (bytes, bytearray, memoryview)):
        return f"X'{value.hex().upper()}'"
    return str(int(value) if isinstance(value, int) else value)
