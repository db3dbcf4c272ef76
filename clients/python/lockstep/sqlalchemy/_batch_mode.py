"""Lets Alembic's batch mode change a table in place where it would otherwise rebuild it.

Alembic chooses its implementation by the dialect's name, which must stay "sqlite". So this module
wraps the method that carries out a batch, and leaves the batches of other dialects alone. It also
notes which connections are running a migration.
"""
from __future__ import annotations

import contextlib
import functools
import importlib
import sys
from collections.abc import Callable
from typing import Any

from sqlalchemy import CheckConstraint, DefaultClause, literal_column, select
from sqlalchemy.exc import DBAPIError

from .. import _alter
from .._connection import Connection
from .._errors import Error
from .._leftovers import Leftovers, SchemaObject

_SAVEPOINT = "lockstep_in_place"
# The lock makes the leader answer, also at the level READ COMMITTED.
_CAN_ALTER_CONSTRAINTS = select(
    literal_column(_alter.CAN_ALTER_CONSTRAINTS.removeprefix("SELECT "))).with_for_update()

_migrating: list[object] = []  # It has a DB-API connection once for each call that is under way.


class _NeedsRebuild(Exception):
    """The batch cannot be carried out in place."""


def install_if_alembic_is_loaded() -> None:
    """Importing Alembic here would slow the start of applications that do not migrate."""
    module = sys.modules.get("alembic.operations.batch")
    if batch_class := getattr(module, "BatchOperationsImpl", None):
        _install(batch_class)


@functools.cache
def _install(batch_class: Any) -> None:
    flush = batch_class.flush

    @functools.wraps(flush)
    def flush_in_place(batch: Any) -> None:
        if not (_is_candidate(batch) and _InPlace(batch).run()):
            flush(batch)

    batch_class.flush = flush_in_place
    # Operations can be used without run_migrations(), and a migration can bypass Operations.
    context = importlib.import_module("alembic.runtime.migration").MigrationContext
    context.run_migrations = _as_migration(context.run_migrations)
    impl = importlib.import_module("alembic.ddl.impl").DefaultImpl
    impl._exec = _as_migration(impl._exec)


def _as_migration(method: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(method)
    def wrapper(self: Any, *arguments: Any, **options: Any) -> Any:
        if self.as_sql or getattr(self.dialect, "driver", None) != "lockstep":
            return method(self, *arguments, **options)
        connection = self.connection.connection.dbapi_connection
        _migrating.append(connection)
        try:
            return method(self, *arguments, **options)
        finally:
            _migrating.remove(connection)
    return wrapper


def is_migrating(connection: Connection) -> bool:
    return connection in _migrating


def leftovers_if_migrating(connection: Connection) -> Leftovers | None:
    def has_expression(index: SchemaObject, _: bool) -> bool:
        """Alembic's rebuild keeps all other indexes, because SQLAlchemy can reflect them."""
        return bool(connection.execute("SELECT 1 FROM pragma_index_info(?) WHERE name IS NULL",
                                       (index.name,)).fetchall())

    return Leftovers(connection, has_expression) if is_migrating(connection) else None


def _is_candidate(batch: Any) -> bool:
    """The options that are tested here ask for a rebuild, or describe the new table."""
    return bool(
        batch.dialect.driver == "lockstep" and not batch.impl.as_sql and batch.recreate == "auto"
        and batch.copy_from is None
        and not (batch.table_args or batch.table_kwargs or batch.reflect_args
                 or batch.naming_convention or batch.partial_reordering)
        and list(batch.reflect_kwargs) == ["listeners"]
        and len(batch.reflect_kwargs["listeners"]) == 1  # Alembic adds one of its own.
        and batch.impl.requires_recreate_in_batch(batch))


class _InPlace:
    """Carries out all operations of one batch, or none."""

    def __init__(self, batch: Any) -> None:
        self._batch, self._bind = batch, batch.impl.connection
        self._compiler = batch.dialect.ddl_compiler(batch.dialect, None)
        self._preparer = batch.dialect.identifier_preparer
        self._table = self._preparer.quote(batch.table_name)
        if batch.schema:
            self._table = f"{self._preparer.quote_schema(batch.schema)}.{self._table}"

    def run(self) -> bool:
        """Returns False, with nothing changed, if the table has to be rebuilt."""
        try:
            steps = [self._plan(*operation) for operation in self._batch.batch]
        except _NeedsRebuild:
            return False
        with contextlib.nullcontext() if self._bind.in_transaction() else self._bind.begin():
            self._execute(f"SAVEPOINT {_SAVEPOINT}")
            try:
                is_done = self._attempt(steps)
            except BaseException:
                # If the transaction is lost, the error that says so stays the only one.
                with contextlib.suppress(DBAPIError, Error):
                    self._execute(f"ROLLBACK TO {_SAVEPOINT}")
                    self._execute(f"RELEASE {_SAVEPOINT}")
                raise
            if not is_done:
                self._execute(f"ROLLBACK TO {_SAVEPOINT}")
            self._execute(f"RELEASE {_SAVEPOINT}")
        return is_done

    def _attempt(self, steps: list[Callable[[], None]]) -> bool:
        alters_constraints = any(name in ("alter_column", "add_constraint", "drop_constraint")
                                 for name, _, _ in self._batch.batch)
        if alters_constraints and not self._bind.scalar(_CAN_ALTER_CONSTRAINTS):
            return False
        return all(_succeeds(step) for step in steps)

    def _plan(self, name: str, arguments: Any, options: dict[str, Any]) -> Callable[[], None]:
        if name in ("create_index", "drop_index") or (
                name == "add_column" and self._can_add(arguments[1], options)):
            return functools.partial(getattr(self._batch.impl, name), *arguments, **options)
        if name == "alter_column" and _changes_only_nullable(arguments[1], options):
            return functools.partial(self._set_nullable, arguments[1], options["nullable"])
        if name == "add_constraint" and (statements := self._add_check_statements(arguments[0])):
            return functools.partial(self._execute_first_accepted, statements)
        # Without `type_`, only SQLite knows whether this is a check. It refuses to drop a key.
        if name == "drop_constraint" and _is_explicit(arguments[0]):
            return functools.partial(self._execute_first_accepted, [
                f"ALTER TABLE {self._table} "
                f"DROP CONSTRAINT {self._preparer.format_constraint(arguments[0])}"])
        raise _NeedsRebuild

    def _can_add(self, column: Any, options: dict[str, Any]) -> bool:
        if column.primary_key or column.unique or column.foreign_keys or (
                "insert_before" in options or "insert_after" in options):
            return False
        if column.server_default is None:
            return True
        return isinstance(column.server_default, DefaultClause) and _alter.is_constant(
            self._compiler.get_column_default_string(column),
            column.type.compile(dialect=self._batch.dialect))

    def _add_check_statements(self, constraint: Any) -> list[str]:
        if not (isinstance(constraint, CheckConstraint) and _is_explicit(constraint)):
            return []
        condition = self._compiler.sql_compiler.process(
            constraint.sqltext, include_table=False, literal_binds=True)
        return _alter.add_check_statements(
            self._table, self._preparer.format_constraint(constraint), condition)

    def _set_nullable(self, column: str, is_nullable: bool) -> None:
        self._execute(_alter.set_nullable_statement(
            self._table, self._preparer.quote(column), is_nullable))
        # SQLite drops only the column's first clause that begins with NOT, such as NOT DEFERRABLE.
        if is_nullable and self._execute(
                'SELECT "notnull" FROM pragma_table_xinfo(?, ?) WHERE name = ? COLLATE NOCASE',
                self._batch.table_name, self._batch.schema or "main", column).scalar():
            raise _NeedsRebuild

    def _execute_first_accepted(self, statements: list[str]) -> None:
        if not any(_succeeds(functools.partial(self._execute, each)) for each in statements):
            raise _NeedsRebuild

    def _execute(self, sql: str, *parameters: object) -> Any:
        return self._bind.exec_driver_sql(sql, parameters)


def _succeeds(step: Callable[[], object]) -> bool:
    try:
        step()
    except _NeedsRebuild:
        return False
    except DBAPIError as error:
        if not _alter.is_refusal(error):
            raise
        return False
    return True


def _changes_only_nullable(column: str, options: dict[str, Any]) -> bool:
    return (options.get("nullable") is not None and options.get("type_") is None
            and options.get("server_default", False) is False
            and options.get("name") in (None, column) and options.get("autoincrement") is None)


def _is_explicit(constraint: Any) -> bool:
    """A type such as Boolean or Enum can bring a constraint along, which Alembic manages."""
    return isinstance(constraint.name, str) and constraint._create_rule is None
