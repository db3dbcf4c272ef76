"""SQLAlchemy's SQLite dialect on top of this package, with transactions that include everything.

The sqlite3 module begins a transaction only before a change of rows. Here it begins where
SQLAlchemy begins it, so that reads, DDL and savepoints belong to it.
"""
from __future__ import annotations

import weakref
from collections.abc import Callable
from dataclasses import dataclass
from types import ModuleType
from typing import Any

from sqlalchemy.dialects.sqlite.pysqlite import SQLiteDialect_pysqlite
from sqlalchemy.exc import ArgumentError
from sqlalchemy.pool import QueuePool

import lockstep

from .._sql import Sql, parse
from . import _rebuild
from ._url import connect_arguments

_LEVELS = ("AUTOCOMMIT", "READ UNCOMMITTED", "SERIALIZABLE")


@dataclass
class _State:
    level: str = "SERIALIZABLE"  # READ UNCOMMITTED has no effect, as with a SQLite file.
    has_rebuilt_table: bool = False
    after_transaction: str = ""  # A PRAGMA that SQLite would ignore inside the transaction.


_states: weakref.WeakKeyDictionary[lockstep.Connection, _State] = weakref.WeakKeyDictionary()


def _unwrap(pooled: Any) -> tuple[lockstep.Connection, _State]:
    connection = getattr(pooled, "dbapi_connection", pooled)
    return connection, _states.get(connection) or _states.setdefault(connection, _State())


class LockstepDialect(SQLiteDialect_pysqlite):
    """Its name stays "sqlite", so that Alembic and the application's SQLite options apply."""

    driver = "lockstep"
    supports_statement_cache = True

    @classmethod
    def import_dbapi(cls) -> ModuleType:
        return lockstep

    dbapi = import_dbapi  # This is the method's name in SQLAlchemy 1.4.

    @classmethod
    def get_pool_class(cls, url: Any) -> Any:
        return QueuePool

    def create_connect_args(self, url: Any) -> tuple[list[Any], dict[str, Any]]:
        return [], connect_arguments(url)

    def on_connect(self) -> Callable[[Any], None] | None:
        # The server has REGEXP and floor(). Only SQLAlchemy 1.4 leaves the level to the dialect.
        level: str = getattr(self, "isolation_level", None) or ""
        return (lambda connection: self.set_isolation_level(connection, level)) if level else None

    def _get_server_version_info(self, connection: Any) -> tuple[int, ...]:
        return tuple(map(int, _unwrap(connection.connection)[0].sqlite_version.split(".")))

    def get_isolation_level(self, pooled: Any) -> str:
        connection, state = _unwrap(pooled)
        return "AUTOCOMMIT" if connection.isolation_level is None else state.level

    def set_isolation_level(self, pooled: Any, level: str) -> None:
        connection, state = _unwrap(pooled)
        level = level.replace("_", " ")
        if level not in _LEVELS:
            raise ArgumentError(f"Invalid value '{level}' for isolation_level. Valid isolation "
                                f"levels for {self.name} are {', '.join(_LEVELS)}")
        if level == "AUTOCOMMIT":
            connection.isolation_level = None
        else:
            connection.isolation_level, state.level = connection.isolation_level or "", level

    def get_table_names(self, connection: Any, schema: str | None = None,
                        **options: Any) -> list[str]:
        return [name for name in super().get_table_names(connection, schema=schema, **options)
                if not name.startswith("sqlite_lockstep_")]

    def do_begin(self, pooled: Any) -> None:
        connection = _unwrap(pooled)[0]
        if connection.isolation_level is not None and not connection.in_transaction:
            connection.execute(f"BEGIN {connection.isolation_level}")

    def do_commit(self, pooled: Any) -> None:
        connection, state = _unwrap(pooled)
        try:
            if state.has_rebuilt_table and connection.in_transaction:
                _rebuild.check_references(connection)
            connection.commit()
        finally:
            self.do_rollback(connection)

    def do_rollback(self, pooled: Any) -> None:
        connection, state = _unwrap(pooled)
        connection.rollback()
        pragma, state.after_transaction = state.after_transaction, ""
        state.has_rebuilt_table = False
        if pragma:
            connection.execute(pragma)

    def do_execute_no_params(self, cursor: lockstep.Cursor, statement: str,
                             context: Any = None) -> None:
        self.do_execute(cursor, statement, (), context)

    def do_execute(self, cursor: lockstep.Cursor, statement: str, parameters: Any,
                   context: Any = None) -> None:
        connection, sql = cursor.connection, parse(statement)
        if sql.word == "drop":
            schema, tables = _rebuild.tables_at_risk(connection, statement)
            if tables:
                _unwrap(connection)[1].has_rebuilt_table = True
                with _rebuild.keeping_rows(connection, schema, tables):
                    cursor.execute(statement, parameters)
                return
        elif connection.in_transaction and (
                sql.word in ("begin", "vacuum") or sql.setting == "foreign_keys"):
            return self._execute_outside_transaction(cursor, sql, parameters)
        cursor.execute(statement, parameters)

    def _execute_outside_transaction(self, cursor: lockstep.Cursor, sql: Sql,
                                     parameters: Any) -> None:
        """With the sqlite3 module, these statements work until the first write."""
        connection, state = _unwrap(cursor.connection)
        if connection._stream.can_restart and connection.isolation_level is not None:
            connection.rollback()
            try:
                cursor.execute(sql.text, parameters)
            finally:
                self.do_begin(connection)
            return
        if sql.setting:
            if not sql.turns_on and _rebuild.has_foreign_keys(connection):
                raise lockstep.OperationalError(
                    "foreign keys cannot be turned off after a write in the same transaction, and "
                    "ON DELETE actions would still delete rows; run the PRAGMA first")
            state.after_transaction = sql.text
        cursor.execute(sql.text, parameters)
