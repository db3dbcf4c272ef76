"""The schema editor: SQLite's, with a clean exit when the transaction is lost."""
import sys
from typing import Any

from django.db.backends.sqlite3 import schema


class DatabaseSchemaEditor(schema.DatabaseSchemaEditor):
    def __enter__(self) -> Any:
        self._outer_depth = self._depth()
        try:
            return super().__enter__()
        except BaseException:
            self.connection.enable_constraint_checking()
            raise

    def __exit__(self, *exception: Any) -> None:
        # Django checks the foreign keys and runs deferred SQL before it leaves the atomic block. If
        # that fails, as in a failover, it leaves the block open and the foreign keys off.
        try:
            super().__exit__(*exception)
        except BaseException:
            if self.atomic_migration and self._depth() > self._outer_depth:
                self.atomic.__exit__(*sys.exc_info())
            self.connection.enable_constraint_checking()
            raise

    def _depth(self) -> int:
        """The number of open atomic blocks."""
        return int(self.connection.in_atomic_block) + len(self.connection.savepoint_ids)
