"""The schema editor: SQLite's, with changes in place and a clean exit if the transaction is lost.

Rows that are older than a column read its default from the schema. So a default that ADD COLUMN
has set stays there, and only Django's rebuild, which stores each row's value, changes or drops it.
"""
import sys
from collections.abc import Callable
from contextlib import nullcontext
from functools import partial
from typing import Any

from django.core.exceptions import FieldDoesNotExist, FieldError
from django.db import DatabaseError, transaction
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.backends.ddl_references import Statement
from django.db.backends.sqlite3 import schema
from django.db.models import CheckConstraint

from .. import _alter
from .._leftovers import Leftovers
from . import columns, indexes
from .key_check import KeyWatch


class DatabaseSchemaEditor(schema.DatabaseSchemaEditor):
    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self._keys = KeyWatch()

    def __enter__(self) -> Any:
        self._outer_depth = self._depth()
        try:
            super().__enter__()
        except BaseException:
            self.connection.enable_constraint_checking()
            raise
        self.connection.make_serializable()
        self._keys.start(self.connection.connection)
        self.connection.execute_wrappers.insert(0, self._execute_past_leftovers)
        return self

    def __exit__(self, *exception: Any) -> None:
        may_have_broken_keys = self._keys.stop(self.connection.connection)
        rolls_back = self.atomic_migration and exception[0] is not None
        try:
            if may_have_broken_keys and not rolls_back:
                self.connection.check_constraints()
            BaseDatabaseSchemaEditor.__exit__(self, *exception)
        except BaseException:
            # If the check or deferred SQL fails, as in a failover, the atomic block is still open.
            if self.atomic_migration and self._depth() > self._outer_depth:
                self.atomic.__exit__(*sys.exc_info())
            raise
        finally:
            self.connection.execute_wrappers.remove(self._execute_past_leftovers)
            self.connection.enable_constraint_checking()

    def _execute_past_leftovers(self, execute: Callable[..., Any], sql: str, *rest: Any) -> Any:
        """Sees the statements of RunSQL and RunPython too."""
        def run(text: str) -> Any:
            return execute(text, *rest)

        leftovers = Leftovers(self.connection.connection, indexes.may_lose)
        with self.connection.wrap_database_errors:
            return leftovers.run(sql, run)

    def _depth(self) -> int:
        """The number of open atomic blocks."""
        return int(self.connection.in_atomic_block) + len(self.connection.savepoint_ids)

    def add_field(self, model: Any, field: Any) -> None:
        def add_column() -> None:
            self.execute(f"ALTER TABLE {self._table(model)} ADD COLUMN "
                         f"{self.quote_name(field.column)} {definition}", None)

        definition = columns.added_definition(self, model, field)
        if definition is None or not self._in_place(model, add_column, alters_constraints=False,
                                                    added_field=field):
            super().add_field(model, field)

    def _alter_field(self, model: Any, old_field: Any, new_field: Any, *args: Any,
                     **kwargs: Any) -> None:
        def set_nullable() -> None:
            if not changes_null:
                return
            if not new_field.null:
                self._replace_nulls(model, new_field)
            self.execute(_alter.set_nullable_statement(
                self._table(model), self.quote_name(new_field.column), new_field.null), None)

        changes_null = old_field.null != new_field.null
        if not (columns.differ_at_most_in_null(self, model, old_field, new_field)
                and self._in_place(model, set_nullable, alters_constraints=changes_null)):
            super()._alter_field(model, old_field, new_field, *args, **kwargs)

    def _replace_nulls(self, model: Any, field: Any) -> None:
        default, column = columns.default_sql(self, field), self.quote_name(field.column)
        if default == "NULL":
            return
        has_triggers = self._ask("SELECT 1 FROM sqlite_master WHERE type = 'trigger' "
                                 "AND tbl_name = %s COLLATE NOCASE", model._meta.db_table)
        with self._keys.exempting(not field.remote_field and not has_triggers):
            self.execute(f"UPDATE {self._table(model)} SET {column} = {default} "
                         f"WHERE {column} IS NULL", None)

    def add_constraint(self, model: Any, constraint: Any) -> None:
        for statement in self._add_check_statements(model, constraint):
            if self._in_place(model, partial(self.execute, statement, None)):
                return
        super().add_constraint(model, constraint)

    def _add_check_statements(self, model: Any, constraint: Any) -> list[str]:
        if not isinstance(constraint, CheckConstraint):
            return []
        name, sql = self.quote_name(constraint.name), str(constraint.constraint_sql(model, self))
        head = f"CONSTRAINT {name} CHECK ("
        if not (sql.startswith(head) and sql.endswith(")")):  # A subclass can write any SQL.
            return []
        condition = sql[len(head):-1]
        statements = _alter.add_check_statements(self._table(model), name, condition)
        # The output of sqlmigrate has to work with any rows.
        if self.collect_sql and any(field.null and self.quote_name(field.column) in condition
                                    for field in model._meta.local_concrete_fields):
            return statements[1:]
        return statements

    def remove_constraint(self, model: Any, constraint: Any) -> None:
        def drop_check() -> None:
            self.execute(f"ALTER TABLE {self._table(model)} "
                         f"DROP CONSTRAINT {self.quote_name(constraint.name)}", None)

        if not (isinstance(constraint, CheckConstraint) and self._in_place(model, drop_check)):
            super().remove_constraint(model, constraint)

    def remove_index(self, model: Any, index: Any) -> None:
        with self._keys.exempting():  # A foreign key can depend only on a unique index.
            super().remove_index(model, index)

    def _in_place(self, model: Any, change: Callable[[], None], alters_constraints: bool = True,
                  added_field: Any = None) -> bool:
        """Returns False, with nothing changed, if the leader's SQLite cannot make the change."""
        try:
            with nullcontext() if self.collect_sql else transaction.atomic(self.connection.alias):
                if alters_constraints and not self._can_alter_constraints():
                    return False
                change()
                self._finish_like_rebuild(model, added_field)
        except (FieldDoesNotExist, FieldError):  # An index already refers to the added field.
            return False
        except DatabaseError as error:
            if not _alter.is_refusal(error):
                raise
            return False
        self.deferred_sql: list[Any] = []
        return True

    def _can_alter_constraints(self) -> bool:
        """sqlmigrate does not take the writer, and so asks the node that it is connected to."""
        if not self.collect_sql:
            with self.connection.wrap_database_errors:
                self.connection.connection._take_writer()
        with self._keys.exempting():
            return bool(self._ask(_alter.CAN_ALTER_CONSTRAINTS))

    def _finish_like_rebuild(self, model: Any, added_field: Any) -> None:
        """Renews the table's indexes and runs the deferred SQL. Later operations rely on both."""
        statements = self.deferred_sql
        if not self.collect_sql:  # For sqlmigrate, the database can be at any other migration.
            others = [sql for sql in statements if not (
                isinstance(sql, Statement) and sql.references_table(model._meta.db_table))]
            with self._keys.exempting():  # Each dropped index is created again.
                drops, creates = indexes.plan(self, model)
                for sql in drops:
                    self.execute(sql, None)
            statements = others + creates
        if added_field is not None:
            statements = statements + self._field_indexes_sql(model, added_field)
        for sql in statements:
            self.execute(sql, None)

    def _ask(self, query: str, *parameters: object) -> object:
        """Returns the first value, or None if there is no row."""
        with self.connection.cursor() as cursor:
            row = cursor.execute(query, parameters).fetchone()
        return row[0] if row else None

    def _table(self, model: Any) -> str:
        return str(self.quote_name(model._meta.db_table))
