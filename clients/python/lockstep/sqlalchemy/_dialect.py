"""SQLAlchemy's SQLite dialect on top of this package, with transactions that include everything.

The sqlite3 module begins a transaction only before a change of rows. Here it begins where
SQLAlchemy begins it, so that reads, DDL and savepoints belong to it. At the level READ
COMMITTED, the reads before its first write do not. Neither does the DDL before that write, unless
the application has called begin() or Alembic is running.
"""
from __future__ import annotations

import contextlib
import weakref
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from types import ModuleType
from typing import Any

from sqlalchemy import event
from sqlalchemy.dialects.sqlite.base import SQLiteCompiler
from sqlalchemy.dialects.sqlite.pysqlite import SQLiteDialect_pysqlite
from sqlalchemy.exc import ArgumentError, DisconnectionError
from sqlalchemy.pool import QueuePool

import lockstep

from .._sql import Sql, parse
from . import _batch_mode, _checks, _rebuild
from ._explicit_begin import callers_in_sqlalchemy, is_explicit_begin
from ._url import LEVELS, parse_url

_CONFLICT_ADVICE = (". Use lockstep.sqlalchemy.run_transaction(), or add "
                    "isolation_level=READ_COMMITTED to the URL so that a transaction begins at "
                    "its first write")
_IDLE_ADVICE = (". If the application keeps a session open between requests, add "
                "isolation_level=READ_COMMITTED to the URL so that reads begin no transaction")


@dataclass
class _State:
    level: str = "SERIALIZABLE"  # READ UNCOMMITTED has no effect, as with a SQLite file.
    begin_mode: str = ""  # The connection's isolation_level before AUTOCOMMIT replaced it.
    is_retried: bool = False  # The transaction is one of run_transaction().
    has_rebuilt_table: bool = False
    after_transaction: str = ""  # A PRAGMA that SQLite would ignore inside the transaction.
    initial_objects: set[tuple[str, str]] | None = None  # The TEMP objects of `connect` listeners.


_states: weakref.WeakKeyDictionary[lockstep.Connection, _State] = weakref.WeakKeyDictionary()


def _unwrap(pooled: Any) -> tuple[lockstep.Connection, _State]:
    connection = getattr(pooled, "dbapi_connection", pooled)
    return connection, _states.get(connection) or _states.setdefault(connection, _State())


def _check_out(connection: Any, *_: object) -> None:
    """Makes the pool replace a connection whose user has been told that it lost TEMP objects."""
    objects, state = connection._stream.temp_objects, _unwrap(connection)[1]
    if objects.has_lost:
        raise DisconnectionError("the connection has lost its TEMP objects")
    if state.initial_objects is None:
        state.initial_objects = objects.names


def _is_autocommit(connection: lockstep.Connection) -> bool:
    return connection.isolation_level is None or connection.autocommit is True


@contextlib.contextmanager
def _without_transaction(connection: lockstep.Connection) -> Iterator[None]:
    """Rolls back. With autocommit=False, the next transaction begins only after the block."""
    mode, connection.autocommit = connection.autocommit, lockstep.LEGACY_TRANSACTION_CONTROL
    try:
        connection.rollback()
        yield
    finally:
        connection.autocommit = mode


def _keep_writes_of_reads(connection: lockstep.Connection) -> None:
    """Precedes the restart of a transaction. Under a lock, a SELECT may have written unnoticed."""
    if connection._stream.holds_writer:
        connection.commit()


@contextlib.contextmanager
def _advising(connection: lockstep.Connection) -> Iterator[None]:
    """Names the remedy if a transaction that has only read has a conflict or was idle too long."""
    has_only_read = connection.in_transaction and connection._stream.can_restart
    has_locked = connection._stream.holds_writer
    try:
        yield
    except lockstep.RetryableError as error:
        state = _unwrap(connection)[1]
        if has_only_read and not (state.is_retried or state.level == "READ COMMITTED"):
            if error.code == "SQLITE_BUSY_SNAPSHOT":
                error.args = (f"{error}{_CONFLICT_ADVICE}",)
            # The server closes an idle stream some time after it has ended its transaction.
            elif error.code in ("TRANSACTION_TIMEOUT", "STREAM_EXPIRED") and not has_locked:
                error.args = (f"{error}{_IDLE_ADVICE}",)
        raise


class _Compiler(SQLiteCompiler):
    takes_writer = False

    def for_update_clause(self, select: Any, **options: Any) -> str:
        self.takes_writer = True
        return ""


class LockstepDialect(SQLiteDialect_pysqlite):
    """Its name stays "sqlite", so that Alembic and the application's SQLite options apply."""

    driver = "lockstep"
    statement_compiler = _Compiler
    supports_statement_cache = True
    _url_level: str | None = None

    @classmethod
    def import_dbapi(cls) -> ModuleType:
        return lockstep

    dbapi = import_dbapi  # This is the method's name in SQLAlchemy 1.4.

    @classmethod
    def get_async_dialect_cls(cls, url: Any) -> type[LockstepDialect]:
        from .aio import AsyncLockstepDialect  # Only this dialect needs greenlet.
        return cls if cls.is_async else AsyncLockstepDialect

    @classmethod
    def get_dialect_cls(cls, url: Any) -> type[LockstepDialect]:
        """SQLAlchemy 1.4 calls this for both kinds of engine, with the same argument."""
        if any(frame.f_code.co_name == "create_async_engine" for frame in callers_in_sqlalchemy()):
            return cls.get_async_dialect_cls(url)
        return cls

    @classmethod
    def get_pool_class(cls, url: Any) -> Any:
        return QueuePool

    @classmethod
    def engine_created(cls, engine: Any) -> None:
        event.listen(engine, "checkout", _check_out)

    def is_disconnect(self, error: Any, pooled: Any, cursor: Any) -> bool:
        """A connection that has lost TEMP objects is replaced at once if a new one gets them all.

        Otherwise it refuses what would miss them, until it returns to the pool.
        """
        if isinstance(getattr(pooled, "dbapi_connection", pooled), lockstep.Connection):
            connection, state = _unwrap(pooled)
            objects = connection._stream.temp_objects
            if objects.has_lost and objects.names <= (state.initial_objects or set()):
                return True
        return bool(super().is_disconnect(error, pooled, cursor))

    def create_connect_args(self, url: Any) -> tuple[list[Any], dict[str, Any]]:
        return [], parse_url(url).connect_arguments

    def on_connect_url(self, url: Any) -> Callable[[Any], None]:
        """Unlike SQLite's dialect it adds no functions, because the server has REGEXP and floor."""
        options = parse_url(url)
        self._url_level = options.level
        # These attributes hold the argument of create_engine() in SQLAlchemy 1.4 and in 2.0.
        level = (getattr(self, "isolation_level", None)
                 or getattr(self, "_on_connect_isolation_level", None) or options.level)

        def prepare(connection: lockstep.Connection) -> None:
            _batch_mode.install_if_alembic_is_loaded()
            if level:
                self.set_isolation_level(connection, level.upper())
            if options.foreign_keys is not None:
                with _without_transaction(connection):
                    connection.execute(f"PRAGMA foreign_keys = {int(options.foreign_keys)}")
        return prepare

    def _get_server_version_info(self, connection: Any) -> tuple[int, ...]:
        return tuple(map(int, _unwrap(connection.connection)[0].sqlite_version.split(".")))

    def get_isolation_level_values(self, pooled: Any) -> list[str]:
        return list(LEVELS)

    def get_isolation_level(self, pooled: Any) -> str:
        connection, state = _unwrap(pooled)
        return "AUTOCOMMIT" if connection.isolation_level is None else state.level

    def set_isolation_level(self, pooled: Any, level: str) -> None:
        connection, state = _unwrap(pooled)
        level = level.replace("_", " ")
        if level not in LEVELS:
            raise ArgumentError(f"Invalid value '{level}' for isolation_level. Valid isolation "
                                f"levels for {self.name} are {', '.join(LEVELS)}")
        if connection.isolation_level is not None:
            state.begin_mode = connection.isolation_level
        if level == "AUTOCOMMIT":
            connection.isolation_level = None
        else:
            # An application may hard-code the weakest level. The URL's choice satisfies it.
            is_relaxed = level == "READ UNCOMMITTED" and self._url_level == "READ COMMITTED"
            state.level = "READ COMMITTED" if is_relaxed else level
            connection.isolation_level = state.begin_mode

    def get_table_names(self, connection: Any, schema: str | None = None,
                        **options: Any) -> list[str]:
        return [name for name in super().get_table_names(connection, schema=schema, **options)
                if not name.startswith("sqlite_lockstep_")]

    def get_check_constraints(self, connection: Any, table_name: str, schema: str | None = None,
                              **options: Any) -> list[dict[str, Any]]:
        return _checks.parse(
            self._get_table_sql(connection, table_name, schema=schema, **options) or "")

    def do_begin(self, pooled: Any) -> None:
        self._begin(pooled, is_explicit_begin(pooled))

    def _begin(self, pooled: Any, is_explicit: bool) -> None:
        _batch_mode.install_if_alembic_is_loaded()
        connection = _unwrap(pooled)[0]
        connection._stream.commits_early_ddl = not (
            is_explicit or _batch_mode.is_migrating(connection))
        self._open_transaction(connection)

    def include_ddl(self, pooled: Any) -> None:
        """Makes DDL belong to the open transaction also before its first write."""
        _unwrap(pooled)[0]._stream.commits_early_ddl = False

    def _open_transaction(self, connection: lockstep.Connection) -> None:
        state = _unwrap(connection)[1]
        if connection.in_transaction or _is_autocommit(connection):
            return
        if state.level == "READ COMMITTED" and not state.is_retried:
            connection._stream.begin_at_first_write(connection.isolation_level or "")
        else:
            connection.execute(f"BEGIN {connection.isolation_level}")

    def begin_serializable(self, pooled: Any, is_exclusive: bool) -> bool:
        """Follows do_begin() in run_transaction(). Returns whether a transaction is open."""
        connection, state = _unwrap(pooled)
        state.is_retried = True
        self._open_transaction(connection)
        connection._stream.begin_now()
        if is_exclusive and connection.in_transaction and connection._stream.can_restart:
            _keep_writes_of_reads(connection)
            with _without_transaction(connection):
                connection.execute("BEGIN EXCLUSIVE")
        return connection.in_transaction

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
        state.has_rebuilt_table = state.is_retried = False
        if pragma:
            with _without_transaction(connection):
                connection.execute(pragma)

    def do_executemany(self, cursor: lockstep.Cursor, statement: str, parameters: Any,
                       context: Any = None) -> None:
        with _advising(cursor.connection):
            cursor.executemany(statement, parameters)

    def do_execute_no_params(self, cursor: lockstep.Cursor, statement: str,
                             context: Any = None) -> None:
        self.do_execute(cursor, statement, (), context)

    def do_execute(self, cursor: lockstep.Cursor, statement: str, parameters: Any,
                   context: Any = None) -> None:
        connection, sql = cursor.connection, parse(statement)
        if _batch_mode.is_migrating(connection):
            self.include_ddl(connection)  # Alembic takes over a transaction that it finds open.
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
        with _advising(connection):
            if getattr(getattr(context, "compiled", None), "takes_writer", False) and (
                    context.root_connection.in_transaction()):
                connection._take_writer()
            if leftovers := _batch_mode.leftovers_if_migrating(connection):
                leftovers.run(statement, lambda text: cursor.execute(text, parameters))
            else:
                cursor.execute(statement, parameters)

    def _execute_outside_transaction(self, cursor: lockstep.Cursor, sql: Sql,
                                     parameters: Any) -> None:
        """With the sqlite3 module, these statements work until the first write."""
        connection, state = _unwrap(cursor.connection)
        if connection._stream.can_restart and not _is_autocommit(connection):
            _keep_writes_of_reads(connection)
            try:
                with _without_transaction(connection):
                    cursor.execute(sql.text, parameters)
            finally:
                self._open_transaction(connection)
            return
        if sql.setting:
            if not sql.turns_on and _rebuild.has_foreign_keys(connection):
                raise lockstep.OperationalError(
                    "foreign keys cannot be turned off after a write in the same transaction, and "
                    "ON DELETE actions would still delete rows; run the PRAGMA first")
            state.after_transaction = sql.text
        cursor.execute(sql.text, parameters)
