"""The database wrapper: Django's for SQLite, on a connection to a cluster.

Opening and closing a connection sends no request, so a view pays only for its statements.
"""
import sqlite3
from typing import Any, Optional

from django.db import OperationalError
from django.db.backends.sqlite3 import base
from django.utils.asyncio import async_unsafe

import lockstep

from . import aliases, get_or_create, options, versions
from .client import DatabaseClient
from .cursor import FormatCursor
from .features import DatabaseFeatures
from .introspection import DatabaseIntrospection
from .operations import DatabaseOperations
from .schema import DatabaseSchemaEditor
from .testing import guard, simulator
from .testing.creation import DatabaseCreation, test_state
from .testing.mirror import Mirror

# A wrong address should fail a request before gunicorn ends its worker, which it does after 30 s.
FIRST_CONTACT_TIMEOUT = 10  # seconds

versions.warn_if_untested()
get_or_create.install()

# Importing Django's back end has registered its conversions of dates and decimals with sqlite3.
for _name, _converter in sqlite3.converters.items():
    lockstep.register_converter(_name, _converter)
for (_type, _), _adapter in sqlite3.adapters.items():
    lockstep.register_adapter(_type, _adapter)


class DatabaseWrapper(base.DatabaseWrapper):
    # `vendor` stays "sqlite", because expressions and applications choose their SQL by it.
    Database = lockstep
    SchemaEditorClass = DatabaseSchemaEditor
    client_class = DatabaseClient
    creation_class = DatabaseCreation
    features_class = DatabaseFeatures
    introspection_class = DatabaseIntrospection
    ops_class = DatabaseOperations

    connection: Any
    transaction_mode: Optional[str] = None
    _is_test_cluster = False
    _is_simulated = False
    _is_guarded = False
    _has_paused_faults = False
    _is_read_committed = False
    _begins_exclusively = False
    _mirror: Optional[Mirror] = None
    # The TEMP objects that init_command and the receivers of connection_created have made.
    _initial_objects: frozenset[tuple[str, str]] = frozenset()

    def get_connection_params(self) -> dict[str, Any]:
        self.transaction_mode = options.transaction_mode(self.settings_dict)
        self._is_read_committed = options.is_read_committed(self.settings_dict)
        return {**options.connect_arguments(self.settings_dict),
                "detect_types": lockstep.PARSE_DECLTYPES | lockstep.PARSE_COLNAMES,
                "check_same_thread": False}  # Django has its own check.

    @async_unsafe
    def get_new_connection(self, conn_params: dict[str, Any]) -> lockstep.Connection:
        state = test_state(self.settings_dict)
        self._is_test_cluster = state is not None
        self._is_simulated = state is not None and state["is_simulated"]
        self._is_guarded = False
        self._mirror = Mirror(state["source"]) if state and "source" in state else None
        connection = lockstep.connect(**conn_params)
        if "timeout" not in conn_params:
            connection._stream.first_contact_timeout = FIRST_CONTACT_TIMEOUT
        connection.execute("PRAGMA foreign_keys = ON")  # It travels with the first statement.
        return connection

    @async_unsafe
    def connect(self) -> None:
        self._initial_objects = frozenset()
        super().connect()
        if self.connection is not None:
            self._initial_objects = frozenset(self.connection._stream.temp_objects.names)

    def ensure_connection(self) -> None:
        """Replaces a connection that has lost TEMP objects, if a new one gets them all again.

        The old one is not closed, because a loop may still be fetching rows from it.
        """
        if self._initial_objects and self.connection is not None and self.autocommit and not (
                self.in_atomic_block or self.connection.in_transaction):
            objects = self.connection._stream.temp_objects
            if objects.has_lost and objects.names <= self._initial_objects:
                self.connection = None
        super().ensure_connection()

    def init_connection_state(self) -> None:
        """Omits Django's check of SQLite's version, because every server's is new enough."""
        cursor = self.create_cursor()
        for statement in options.init_statements(self.settings_dict):
            cursor.execute(statement)

    def get_database_version(self) -> tuple[int, ...]:
        self.ensure_connection()
        with self.wrap_database_errors:
            return tuple(map(int, self.connection.sqlite_version.split(".")))

    def is_in_memory_db(self) -> bool:
        return False

    def is_usable(self) -> bool:
        """Sends no request, because an open connection moves to another node by itself.

        After a request with an error, Django closes a connection that has lost TEMP objects.
        """
        try:
            self.connection.cursor()
        except lockstep.Error:
            return False
        return not self.connection._stream.temp_objects.has_lost

    def create_cursor(self, name: Optional[str] = None) -> Any:
        if self._mirror and (shared := self._mirror.shared_connection()):
            return shared.cursor(FormatCursor)
        is_guarded = not self._is_test_cluster and guard.are_tests_running()
        if is_guarded != self._is_guarded:
            self.connection.execute(f"PRAGMA query_only = {int(is_guarded)}")
            self._is_guarded = is_guarded
        return self.connection.cursor(guard.GuardedCursor if is_guarded else FormatCursor)

    def prepare_database(self) -> None:
        """`migrate` calls this. Outside tests, it makes a kept test cluster an ordinary one."""
        if test_state(self.settings_dict) is None:
            aliases.refuse_second_alias(self)
            self.creation.unmark()

    def begin_next_exclusively(self) -> None:
        """The next outermost atomic block uses BEGIN EXCLUSIVE, and so cannot conflict."""
        self._begins_exclusively = True

    def make_serializable(self) -> None:
        """With READ COMMITTED, begins the open transaction now, so that reads belong to it."""
        with self.wrap_database_errors:
            self.connection._stream.begin_now()

    def _start_transaction_under_autocommit(self) -> None:
        mode = "EXCLUSIVE" if self._begins_exclusively else self.transaction_mode
        is_postponed = self._is_read_committed and not self._begins_exclusively
        self._begins_exclusively = False
        if self._is_simulated and simulator.is_called_by_runner():
            simulator.allow_faults(False)
            self._has_paused_faults = True
        if self._mirror:
            with self.wrap_database_errors:
                self._mirror.begin(self.connection)
        elif is_postponed:
            self.cursor().execute("BEGIN")  # This sends nothing, but Django's query log has it.
            self.connection._stream.begin_at_first_write(mode or "")
        else:
            self.cursor().execute(f"BEGIN {mode or ''}".rstrip())

    def _savepoint(self, sid: str) -> None:
        """With autocommit off, an atomic block is only a savepoint, whose release would commit."""
        if self._is_read_committed and not self._mirror and not self.connection.in_transaction:
            self.connection._stream.begin_at_first_write(self.transaction_mode or "")
        super()._savepoint(sid)

    def _commit(self) -> None:
        self._end_mirror(commits=True)
        super()._commit()

    def _rollback(self) -> None:
        self._end_mirror(commits=False)
        super()._rollback()

    def _end_mirror(self, commits: bool) -> None:
        if self._mirror:
            with self.wrap_database_errors:
                self._mirror.end(commits)

    def run_and_clear_commit_hooks(self) -> None:
        try:
            super().run_and_clear_commit_hooks()
        except OperationalError as error:
            error.is_after_commit = True  # get_or_create() must not be repeated for it.
            raise

    def _set_autocommit(self, autocommit: bool) -> None:
        super()._set_autocommit(autocommit)
        if autocommit and self._has_paused_faults:
            self._has_paused_faults = False
            simulator.allow_faults(True)
