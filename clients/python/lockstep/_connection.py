"""Connection, which behaves like that of the sqlite3 module, and run_transaction."""
from __future__ import annotations

import json
import ssl
import threading
from collections.abc import Callable, Iterable
from typing import Any, Literal, NoReturn, TypeVar, overload

from . import _errors
from ._cluster import NODE_TIMEOUT, TIMEOUT, Backoff, File, Hosts, check_seconds, find_cluster
from ._cursor import Cursor, CursorT, RowFactory
from ._hrana import Result
from ._http import NetworkError
from ._sql import parse
from ._stream import Stream
from ._values import bind

T = TypeVar("T")
ConnectionT = TypeVar("ConnectionT", bound="Connection")

_COMMIT = parse("COMMIT")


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
                 cached_statements: int = 0) -> None:
        check_seconds("timeout", timeout)
        cluster = find_cluster(hosts, user, password, tls, ca_file, cert_file, key_file,
                               node_timeout)
        self.row_factory: RowFactory = None
        self.text_factory: Callable[[bytes], Any] = str
        self._stream = Stream(cluster, timeout)
        self._lock = threading.RLock()
        self._thread = threading.get_ident() if check_same_thread else None
        self._detect_types = detect_types
        self._is_closed = False
        self.isolation_level = isolation_level

    def __repr__(self) -> str:
        return f"<lockstep.Connection {','.join(node.url for node in self._stream.cluster.nodes)}>"

    def _check(self) -> None:
        if self._is_closed:
            raise _errors.ProgrammingError("Cannot operate on a closed database.")
        if self._thread is not None and self._thread != threading.get_ident():
            raise _errors.ProgrammingError(
                f"the connection was created in thread {self._thread} and is used in thread "
                f"{threading.get_ident()}; open another, or pass check_same_thread=False")

    @property
    def in_transaction(self) -> bool:
        return self._stream.in_transaction

    @property
    def isolation_level(self) -> str | None:
        """The kind of BEGIN that precedes an INSERT, UPDATE, DELETE or REPLACE. None sends none."""
        return self._isolation_level

    @isolation_level.setter
    def isolation_level(self, level: str | None) -> None:
        if level is None:
            self.commit()
        elif not isinstance(level, str) or level.upper() not in (
                "", "DEFERRED", "IMMEDIATE", "EXCLUSIVE"):
            raise ValueError("isolation_level must be None, '', 'DEFERRED', 'IMMEDIATE' or "
                             f"'EXCLUSIVE', not {level!r}")
        self._isolation_level = level and level.upper()

    def _begin_implicitly(self) -> None:
        if self._isolation_level is not None and not self._stream.in_transaction:
            self._stream.begin_with_next(parse(f"BEGIN {self._isolation_level}".strip()))

    @property
    def sqlite_version(self) -> str:
        """The server's version of SQLite. It is requested once per process."""
        cluster = self._stream.cluster
        if not cluster.sqlite_version:
            sql = parse("SELECT sqlite_version()")
            results: list[Result] = []
            Stream(cluster, self._stream.timeout).execute(sql, bind(sql), results)
            cluster.sqlite_version = results[0]["rows"][0][0]["value"]
        return cluster.sqlite_version

    @property
    def cluster_id(self) -> str | None:
        """The cluster's ID, or None if the user lacks `status` and change capture is off."""
        cluster, backoff = self._stream.cluster, Backoff(self._stream.timeout)
        while True:
            node, is_silence = cluster.choose(), False
            try:
                response = node.get(b"/status?key=store.cluster_id")
                if response.status == 200 and (found := json.loads(response.body)):
                    return str(found)
                if response.status == 401:
                    response = node.get(b"/db/changes?follow=false")
                    if response.status < 500:
                        return response.header("x-lockstep-cluster-id") or None
                problem = f"{node.url} responded with status {response.status} and no ID"
            except NetworkError as error:
                problem, is_silence = str(error), error.is_silence
            except ValueError:
                problem = f"the response of {node.url} is not JSON"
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
                raise

    def rollback(self) -> None:
        """Ends the open transaction. It succeeds even if no node can be reached."""
        self._check()
        with self._lock:
            self._stream.rollback()

    def close(self) -> None:
        """Rolls back the open transaction."""
        if not self._is_closed:
            self._check()
            with self._lock:
                self._is_closed = True
                self._stream.rollback(closes=True)

    def __del__(self) -> None:
        if not self._is_closed:
            self._stream.rollback(closes=True)

    def __enter__(self: ConnectionT) -> ConnectionT:
        self._check()
        return self

    def __exit__(self, kind: type[BaseException] | None, *details: object) -> Literal[False]:
        try:
            if kind is None:
                self.commit()
        finally:
            self.rollback()
        return False

    def _needs_local_sqlite(self, *arguments: object, **options: object) -> NoReturn:
        raise _errors.NotSupportedError(
            "SQL runs on the server, which cannot call Python code or open the client's files. "
            "Load functions as a server extension, and take backups with GET /db/backup")

    create_function = create_aggregate = create_window_function = _needs_local_sqlite
    create_collation = set_authorizer = set_progress_handler = _needs_local_sqlite
    enable_load_extension = load_extension = backup = serialize = deserialize = _needs_local_sqlite


def connect(hosts: Hosts, *, user: str | None = None, password: str | None = None,
            tls: bool | ssl.SSLContext = False, ca_file: File = None, cert_file: File = None,
            key_file: File = None, timeout: float = TIMEOUT, node_timeout: float = NODE_TIMEOUT,
            isolation_level: str | None = "", detect_types: int = 0, check_same_thread: bool = True,
            cached_statements: int = 0, factory: type[Connection] = Connection) -> Connection:
    """Returns a connection to the cluster at `hosts`, such as "db1:4001,db2:4001,db3:4001"."""
    return factory(hosts, user=user, password=password, tls=tls, ca_file=ca_file,
                   cert_file=cert_file, key_file=key_file, timeout=timeout,
                   node_timeout=node_timeout, isolation_level=isolation_level,
                   detect_types=detect_types, check_same_thread=check_same_thread,
                   cached_statements=cached_statements)


def is_retryable(error: BaseException | None) -> bool:
    """Tells whether `error` is a RetryableError, or a framework's wrapper around one."""
    seen = set()
    while error is not None and not isinstance(error, _errors.Error) and id(error) not in seen:
        seen.add(id(error))
        error = error.__cause__
    return isinstance(error, _errors.RetryableError)


def retry(function: Callable[[], T], *, timeout: float = TIMEOUT) -> T:
    """Calls `function` again, with backoff, while it fails with a retryable error.

    The function must run one whole transaction, and roll it back if it fails.
    """
    check_seconds("timeout", timeout)
    backoff = Backoff(timeout)
    while True:
        try:
            return function()
        except Exception as error:
            if not is_retryable(error) or not backoff.wait():
                raise


def run_transaction(connection: ConnectionT, function: Callable[[ConnectionT], T], *,
                    immediate: bool = False, timeout: float | None = None) -> T:
    """Calls `function(connection)` in a transaction, commits it, and returns the function's result.

    After a conflict or a failover the function is called again, so it should have no effects
    outside the database. Any other exception rolls the transaction back and is passed on.
    """
    if connection.in_transaction:
        raise _errors.ProgrammingError("run_transaction() cannot repeat a part of a transaction; "
                                       "commit or roll back the open one first")

    def attempt() -> T:
        with connection:
            connection.execute("BEGIN IMMEDIATE" if immediate else "BEGIN")
            return function(connection)
    return retry(attempt, timeout=connection._stream.timeout if timeout is None else timeout)
