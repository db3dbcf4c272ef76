"""SQL generation: SQLite's, with the server's functions and without the local library."""
from collections.abc import Sequence
from typing import Any

from django.db.backends.sqlite3 import operations

from .._values import _adapters
from .functions import FunctionOperations


class DatabaseOperations(FunctionOperations, operations.DatabaseOperations):
    def force_group_by(self) -> list[str]:
        """Only SQLite before 3.39 needs a GROUP BY before HAVING."""
        return []

    def _quote_params_for_last_executed_query(self, params: Sequence[Any]) -> tuple[str, ...]:
        """Django would ask the database, which doubles the requests when DEBUG is on."""
        return tuple(map(_literal, params))


def _literal(parameter: object) -> str:
    value = _adapters.get(type(parameter), lambda same: same)(parameter)
    if value is None:
        return "NULL"
    if isinstance(value, str):
        return "'" + value.replace("'", "''") + "'"
    if isinstance(value, (bytes, bytearray, memoryview)):
        return f"X'{value.hex().upper()}'"
    return str(int(value) if isinstance(value, int) else value)
