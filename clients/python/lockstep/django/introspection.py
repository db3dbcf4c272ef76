"""Hides system tables from migrate, flush, inspectdb and everything else that lists tables."""
from typing import Any

from django.db.backends.sqlite3 import introspection

from .testing.shared_cluster import MARKER


class DatabaseIntrospection(introspection.DatabaseIntrospection):
    def get_table_list(self, cursor: Any) -> list[Any]:
        return [table for table in super().get_table_list(cursor)
                if not table.name.startswith("sqlite_") and table.name != MARKER]
