"""Connection, which behaves like that of the sqlite3 module, and run_transaction."""
from __future__ import annotations

import contextlib
import json
import operator
import ssl
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Literal, NoReturn, TypeVar, overload

from . import _errors
from ._batch import Batch
from ._cluster import NODE_TIMEOUT, TIMEOUT, Backoff, File, Hosts, check_seconds, find_cluster
from ._cursor import Cursor, CursorT, RowFactory
from ._hrana import Result
from ._http import NetworkError
from ._identity import WrongCluster
from ._limits import FUNCTION_ARG_QUERY, LIMITS, SQLITE_LIMIT_FUNCTION_ARG
from ._read_committed import ReadCommittedStream
from ._session import READ_LEVELS, linearizable_reads, start_tracking
from ._sql import Sql, Statement, parse
from ._stream import Stream, lock_request, outage_start
from ._values import bind, decode_row

T = TypeVar("T")
ConnectionT = TypeVar("ConnectionT", bound="Connection")

LEGACY_TRANSACTION_CONTROL = -1
# Locking earlier would cost concurrent mode most of its throughput.
CONFLICTS_BEFORE_LOCKING = 6

_BEGIN, _COMMIT, _ROLLBACK = parse("BEGIN"), parse("COMMIT"), parse("ROLLBACK")
_TOTAL_CHANGES = parse("SELECT total_changes()")


class Connection:
    """A session with a cluster. Creating it sends no request, and sockets are shared and reused.

    `timeout` is how long a call keeps trying after its first failure. A node that is silent for
    `node_timeout` is asked whether it is alive, so neither option limits a running statement.
    """

    Warning, Error, InterfaceError = _errors.Warning, _errors.Error, _errors.InterfaceError
    DatabaseError, DataError = _errors.DatabaseError, _errors.DataError
    OperationalError, IntegrityError = _errors.OperationalError, _errors.IntegrityError
    InternalError, ProgrammingError = _errors.InternalError, _errors.ProgrammingError
    NotSupportedError = _errors.NotSupportedError

    _is_closed = True

    def __init__(self, hosts: Hosts, *, user: str | None = None, password: str | None = None,
                 tls: bool | ssl.SSLContext = False, ca_file: File = None, cert_file: File = None,
                 key_file: File = None, timeout: float = TIMEOUT,
                 node_timeout: float = NODE_TIMEOUT, isolation_level: str | None = "",
                 detect_types: int = 0, check_same_thread: bool = True,
                 cached_statements: int = 0, autocommit: int = LEGACY_TRANSACTION_CONTROL,
                 read_level: str = "linearizable", prefer_first: bool = False) -> None:
        check_seconds("timeout", timeout)
        if not isinstance(prefer_first, bool):
            raise _errors.InterfaceError(
                f"prefer_first must be True or False, not {prefer_first!r}")
        if read_level not in READ_LEVELS:
            raise _errors.InterfaceError(
                f"read_level must be 'linearizable' or 'session', not {read_level!r}")
        if reads_in_session := read_level == "session":
            start_tracking()
        cluster = find_cluster(hosts, user, password, tls, ca_file, cert_file, key_file,
                               node_timeout, prefers_first=prefer_first or reads_in_session)
        self.row_factory: RowFactory = None
        self.text_factory: Callable[[bytes], Any] = str
        self._stream = ReadCommittedStream(cluster, timeout, reads_in_session)
        self._lock = threading.RLock()
        self._thread = threading.get_ident() if check_same_thread else None
        self._native_thread = threading.get_native_id()
        self._detect_types = detect_types
        self._is_closed = False
        self._autocommit: int = LEGACY_TRANSACTION_CONTROL
        self._failed_commit: tuple[type[_errors.Error], str] | None = None  # Class and code.
        self._batch: Batch | None = None  # That of a running executemany or executescript.
        self._read_ahead: tuple[object, list[Statement]] = None, []  # See Cursor._take_read_ahead.
        self.isolation_level = isolation_level
        self._set_autocommit(autocommit)

    def __repr__(self) -> str:
        return f"<lockstep.Connection {','.join(node.url for node in self._stream.cluster.nodes)}>"

    def _check(self) -> None:
        if self._is_closed:
            raise _errors.ProgrammingError("Cannot operate on a closed database.")
        # Under gevent, get_ident() names a greenlet. After a fork, only the native ID changes.
        if self._thread is not None and self._thread != threading.get_ident() and (
                self._native_thread != threading.get_native_id()):
            raise _errors.ProgrammingError(
                f"the connection was created in thread {self._thread} and is used in thread "
                f"{threading.get_ident()}; open another, or pass check_same_thread=False")

    def _flush(self) -> None:
        """The iterator of executemany may use the connection, and must see its earlier rows."""
        if self._batch:
            self._batch.may_have_effects = True
            self._batch.flush()

    def _prepare_statement(self) -> Stream:
        self._flush()
        self._failed_commit = None
        return self._stream

    @property
    def in_transaction(self) -> bool:
        return self._stream.in_transaction

    @property
    def read_level(self) -> str:
        return "session" if self._stream.reads_in_session else "linearizable"

    @property
    def total_changes(self) -> int:
        """The number of rows that this connection has changed. Reading it sends a request."""
        self._check()
        results: list[Result] = []
        with self._lock:
            self._flush()
            self._stream.execute(_TOTAL_CHANGES, bind(_TOTAL_CHANGES), results)
        return int(decode_row(results[0]["rows"][0])[0])

    @property
    def isolation_level(self) -> str | None:
        """The kind of BEGIN that precedes an INSERT, UPDATE, DELETE or REPLACE. None sends none."""
        return self._isolation_level

    @isolation_level.setter
    def isolation_level(self, level: str | None) -> None:
        if level is None:
            self._failed_commit = None
            self.commit()
        elif not isinstance(level, str) or level.upper() not in (
                "", "DEFERRED", "IMMEDIATE", "EXCLUSIVE"):
            raise ValueError("isolation_level must be None, '', 'DEFERRED', 'IMMEDIATE' or "
                             f"'EXCLUSIVE', not {level!r}")
        self._isolation_level = level and level.upper()

    @property
    def autocommit(self) -> int:
        """As in Python 3.12. With False a transaction is always open, and with True none is begun.

        With LEGACY_TRANSACTION_CONTROL, `isolation_level` decides.
        """
        self._check()
        return self._autocommit

    @autocommit.setter
    def autocommit(self, mode: int) -> None:
        self._set_autocommit(mode)

    def _set_autocommit(self, mode: int) -> None:
        if not isinstance(mode, bool) and not (
                isinstance(mode, int) and mode == LEGACY_TRANSACTION_CONTROL):
            raise ValueError("autocommit must be True, False, or "
                             f"lockstep.LEGACY_TRANSACTION_CONTROL, not {mode!r}")
        self._check()
        with self._lock:
            self._flush()
            try:
                if mode is True:
                    self._commit()  # If this fails, the mode stays, so that rollback() still works.
                self._autocommit = mode
            finally:
                self._keep_transaction_open()

    def _keep_transaction_open(self) -> None:
        if self._autocommit is False and not self._stream.in_transaction:
            self._stream.begin_with_next(_BEGIN)

    def _begin_implicitly(self) -> bool:
        """Precedes a change of rows. Returns whether it began a transaction."""
        if self._isolation_level is None or self._stream.in_transaction or (
                self._autocommit != LEGACY_TRANSACTION_CONTROL):
            return False
        self._stream.begin_with_next(parse(f"BEGIN {self._isolation_level}".strip()))
        return True

    def _undo_begin_if_invalid(self, sql: Sql, error: _errors.Error) -> None:
        """Follows an error of the statement for which a transaction was begun implicitly.

        The sqlite3 module compiles a statement first, and begins no transaction if that fails.
        """
        if error.code not in ("SQLITE_ERROR", "SQLITE_MISUSE") or not self._stream.in_transaction:
            return
        self._stream.rollback()
        explain = Sql(f"EXPLAIN {sql.text}")
        try:
            self._stream.execute(explain, bind(explain), [])
        except _errors.Error as second:
            if second.code == error.code:
                return
        self._begin_implicitly()

    def _take_writer(self) -> None:
        """Precedes a framework's FOR UPDATE query. Does nothing where writes autocommit."""
        self._check()
        with self._lock:
            self._prepare_statement()
            self._begin_implicitly()
            self._stream.take_writer()

    def _abort(self) -> None:
        """Follows a statement whose task was cancelled, and which may or may not have run."""
        if self._stream.in_transaction:
            self._stream.rollback()
            self._stream.refuse_until_rollback(
                "a statement was cancelled, which ended the transaction")

    def _ask_server(self, query: str) -> list[tuple[Any, ...]]:
        """Runs a query on a stream of its own, so that it is no part of the open transaction."""
        sql = parse(query)
        results: list[Result] = []
        stream = Stream(self._stream.cluster, self._stream.timeout)
        stream.first_contact_timeout = self._stream.first_contact_timeout
        stream.execute(sql, bind(sql), results)
        return [decode_row(row) for row in results[0]["rows"]]

    @property
    def sqlite_version(self) -> str:
        """The server's version of SQLite. It is requested once per process."""
        cluster = self._stream.cluster
        if not (version := cluster.sqlite_versions.get(cluster.identity.id, "")):
            version = self._ask_server("SELECT sqlite_version()")[0][0]
            cluster.sqlite_versions[cluster.identity.id] = version
        return version

    def getlimit(self, category: int, /) -> int:
        """Returns a limit of the server. Only SQLITE_LIMIT_FUNCTION_ARG needs a request."""
        self._check()
        if operator.index(category) not in LIMITS:
            raise _errors.ProgrammingError(
                f"'category' is out of bounds: {category} is no SQLITE_LIMIT_ constant")
        compiled = self._ask_server(FUNCTION_ARG_QUERY) if (
            category == SQLITE_LIMIT_FUNCTION_ARG) else []
        return min([LIMITS[category], *(int(maximum) for maximum, in compiled)])

    @property
    def cluster_id(self) -> str | None:
        """The cluster's ID, or None if a server of release 0.3.0 does not show it to this user."""
        cluster, backoff = self._stream.cluster, self._stream.new_backoff()
        while True:
            node, is_silence = None, False
            try:
                node = cluster.choose()
                cluster.confirm(node)
                if cluster.identity.id:
                    return cluster.identity.id
                response = node.get(b"/status?key=store.cluster_id")
                if response.status == 200 and (found := json.loads(response.body)):
                    return str(found)
                if response.status == 401:
                    response = node.get(b"/db/changes?follow=false")
                    if response.status < 500:
                        return response.cluster_id or None
                problem = f"{node.url} responded with status {response.status} and no ID"
            except NetworkError as error:
                problem, is_silence = str(error), error.is_silence
            except WrongCluster as error:
                problem = f"{error}{cluster.identity.describe_strangers()}"
            except ValueError:
                problem = f"the response of {node and node.url} is not JSON"
            if node:
                cluster.report_failure(node, is_silence)
            if not backoff.wait():
                raise _errors.OperationalError(f"cannot read the cluster's ID: {problem}")

    @overload
    def cursor(self) -> Cursor: ...

    @overload
    def cursor(self, factory: Callable[[Connection], CursorT]) -> CursorT: ...

    def cursor(self, factory: Callable[[Connection], Cursor] = Cursor) -> Cursor:
        self._check()
        cursor = factory(self)
        if not isinstance(cursor, Cursor):
            raise TypeError(f"factory must return a cursor, not {type(cursor).__name__}")
        if self.row_factory is not None:
            cursor.row_factory = self.row_factory
        return cursor

    def execute(self, sql: str, parameters: Any = (), /) -> Cursor:
        return self.cursor().execute(sql, parameters)

    def executemany(self, sql: str, rows: Iterable[Any], /) -> Cursor:
        return self.cursor().executemany(sql, rows)

    def executescript(self, script: str, /) -> Cursor:
        return self.cursor().executescript(script)

    def commit(self) -> None:
        """Commits the open transaction. If that fails, the transaction no longer blocks others."""
        self._check()
        with self._lock:
            if self._autocommit is True:
                return
            self._flush()
            if self._failed_commit:
                # With sqlite3, a program can repeat a commit that found the database locked.
                kind, code = self._failed_commit
                raise _errors.server_error(
                    code, "the previous commit() failed and ended the transaction, so it cannot be "
                    "repeated; call rollback() before the next transaction", kind)
            if self._autocommit is False and not self._stream.in_transaction:
                self._stream.execute(_COMMIT, bind(_COMMIT), [])  # It fails as with sqlite3.
            try:
                self._commit()
            finally:
                self._keep_transaction_open()

    def _commit(self) -> None:
        stream = self._stream
        if not stream.in_transaction:
            return
        try:
            stream.execute(_COMMIT, bind(_COMMIT), [])
        except _errors.Error as error:
            if stream.in_transaction:
                # SQLite would let the application repair the violation and commit again. That
                # must fail here, or it would commit the repair alone.
                stream.rollback()
                stream.refuse_until_rollback(
                    f"the transaction was rolled back because its commit failed: {error}")
            else:
                self._failed_commit = type(error), error.code or "TRANSACTION_ABORTED"
            raise

    def rollback(self) -> None:
        """Ends the open transaction. It succeeds even if no node can be reached."""
        self._check()
        with self._lock:
            if self._autocommit is True:
                return
            self._flush()
            self._failed_commit = None
            if self._autocommit is False and not self._stream.in_transaction:
                self._stream.execute(_ROLLBACK, bind(_ROLLBACK), [])  # It fails as with sqlite3.
            try:
                self._stream.rollback()
            finally:
                self._keep_transaction_open()

    def close(self) -> None:
        """Rolls back the open transaction."""
        if not self._is_closed:
            self._check()
            with self._lock:
                self._flush()
                self._is_closed = True
                self._stream.rollback(closes=True)

    _is_finalizing = staticmethod(sys.is_finalizing)  # It outlasts the globals of this module.

    def __del__(self) -> None:
        try:
            if not self._is_closed:
                self._stream.rollback(closes=True)
        except Exception:
            # At exit, the modules that a request needs may be gone. The node then ends the stream
            # after its idle timeout.
            if not self._is_finalizing():
                raise

    def __enter__(self: ConnectionT) -> ConnectionT:
        self._check()
        return self

    def __exit__(self, kind: type[BaseException] | None, *details: object) -> Literal[False]:
        if kind is not None:
            self.rollback()
            return False
        try:
            self.commit()
        except BaseException:
            self.rollback()
            raise
        return False

    def _needs_local_sqlite(self, *arguments: object, **options: object) -> NoReturn:
        raise _errors.NotSupportedError(
            "SQL runs on the server, which cannot call Python code or open the client's files. "
            "Load functions as a server extension, and take backups with GET /db/backup")

    create_function = create_aggregate = create_window_function = _needs_local_sqlite
    create_collation = set_authorizer = set_progress_handler = _needs_local_sqlite
    enable_load_extension = load_extension = backup = serialize = deserialize = _needs_local_sqlite

    def _is_unsupported(self, *arguments: object, **options: object) -> NoReturn:
        raise _errors.NotSupportedError(
            "this method needs a SQLite inside the application's process. The server offers "
            "GET /db/backup?fmt=sql for a dump, and /statements to list and cancel statements")

    blobopen = getconfig = setconfig = setlimit = _is_unsupported
    interrupt = iterdump = set_trace_callback = _is_unsupported


def connect(hosts: Hosts, *, user: str | None = None, password: str | None = None,
            tls: bool | ssl.SSLContext = False, ca_file: File = None, cert_file: File = None,
            key_file: File = None, timeout: float = TIMEOUT, node_timeout: float = NODE_TIMEOUT,
            isolation_level: str | None = "", detect_types: int = 0, check_same_thread: bool = True,
            cached_statements: int = 0, factory: type[Connection] = Connection,
            autocommit: int = LEGACY_TRANSACTION_CONTROL,
            read_level: str = "linearizable", prefer_first: bool = False) -> Connection:
    """Returns a connection to the cluster at `hosts`, such as "db1:4001,db2:4001,db3:4001"."""
    # A factory that was written for release 0.3.0 may not take these options.
    newer: dict[str, Any] = {}
    if autocommit != LEGACY_TRANSACTION_CONTROL:
        newer["autocommit"] = autocommit
    if read_level != "linearizable":
        newer["read_level"] = read_level
    if prefer_first is not False:
        newer["prefer_first"] = prefer_first
    return factory(hosts, user=user, password=password, tls=tls, ca_file=ca_file,
                   cert_file=cert_file, key_file=key_file, timeout=timeout,
                   node_timeout=node_timeout, isolation_level=isolation_level,
                   detect_types=detect_types, check_same_thread=check_same_thread,
                   cached_statements=cached_statements, **newer)


def is_retryable(error: BaseException | None) -> bool:
    """Tells whether `error` is a RetryableError, or a framework's wrapper around one."""
    return isinstance(_errors.unwrap(error), _errors.RetryableError)


class Attempts:
    """The attempts to run one transaction. All but the first read linearizably."""

    def __init__(self, timeout: float) -> None:
        check_seconds("timeout", timeout)
        self._backoff = Backoff(timeout)
        self._failures = self._conflicts = 0
        self._outage_start: float | None = None

    @property
    def is_starving(self) -> bool:
        return self._conflicts >= CONFLICTS_BEFORE_LOCKING

    def running(self) -> contextlib.AbstractContextManager[None]:
        """Encloses one attempt."""
        return self._repeating() if self._failures else contextlib.nullcontext()

    @contextlib.contextmanager
    def _repeating(self) -> Iterator[None]:
        token = outage_start.set(self._outage_start)
        try:
            with linearizable_reads():
                yield
        finally:
            outage_start.reset(token)

    def pause_after(self, error: BaseException) -> float | None:
        """Returns the seconds to sleep before the next attempt, or None if there is none."""
        self._failures += 1
        self._conflicts += _errors.is_conflict(error)
        self._outage_start = getattr(_errors.unwrap(error), "_outage_start", None)
        return self._backoff.next_pause() if is_retryable(error) else None

    def run(self, function: Callable[[], T], sleep: Callable[[float], object] | None = None) -> T:
        while True:
            try:
                with self.running():
                    return function()
            except Exception as error:
                if (pause := self.pause_after(error)) is None:
                    raise
            (sleep or time.sleep)(pause)


def retry(function: Callable[[], T], *, timeout: float = TIMEOUT) -> T:
    """Calls `function` again, with backoff, while it fails with a retryable error.

    The function must run one whole transaction, and roll it back if it fails. After
    CONFLICTS_BEFORE_LOCKING conflicts, a BEGIN that has not yet been sent becomes BEGIN EXCLUSIVE.
    """
    attempts = Attempts(timeout)

    def attempt() -> T:
        token = lock_request.set([True] if attempts.is_starving else None)
        try:
            return function()
        finally:
            lock_request.reset(token)
    return attempts.run(attempt)


class OwnTransactions:
    """Between enter() and leave(), run_transaction() begins the transactions of a connection."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._mode: int | None = None

    def enter(self) -> None:
        connection, mode = self._connection, self._connection.autocommit
        if connection.in_transaction and not (mode is False and connection._stream.is_untouched):
            raise _errors.ProgrammingError("run_transaction() cannot repeat a part of a "
                                           "transaction; commit or roll back the open one first")
        self._mode, connection._autocommit = mode, LEGACY_TRANSACTION_CONTROL
        connection._stream.rollback()  # With autocommit=False, an empty transaction is open.

    def begin_statement(self, immediate: bool, exclusive: bool) -> str:
        asked = self._connection.isolation_level
        if exclusive or asked == "EXCLUSIVE":
            return "BEGIN EXCLUSIVE"
        return "BEGIN IMMEDIATE" if immediate or asked == "IMMEDIATE" else "BEGIN"

    def leave(self) -> None:
        if self._mode is not None:
            self._connection._autocommit = self._mode
            self._connection._keep_transaction_open()


def run_transaction(connection: ConnectionT, function: Callable[[ConnectionT], T], *,
                    immediate: bool = False, exclusive: bool = False,
                    timeout: float | None = None) -> T:
    """Calls `function(connection)` in a transaction, commits it, and returns the function's result.

    After a conflict or a failover the function is called again, so it should have no effects
    outside the database. Any other exception rolls the transaction back and is passed on.

    The transaction is as strong as the options or the connection's isolation_level ask. After
    CONFLICTS_BEFORE_LOCKING conflicts it is EXCLUSIVE, so that other writers wait for it.
    """
    attempts = Attempts(connection._stream.timeout if timeout is None else timeout)
    own = OwnTransactions(connection)

    def attempt() -> T:
        with connection:
            connection.execute(own.begin_statement(immediate, exclusive or attempts.is_starving))
            return function(connection)
    try:
        own.enter()
        return attempts.run(attempt)
    finally:
        own.leave()
