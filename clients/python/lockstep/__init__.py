"""A DB-API 2.0 client for Lockstep, which can replace the standard sqlite3 module.

It moves to another node when one fails, and applies each commit exactly once.
"""
import datetime
import time

from ._connection import (LEGACY_TRANSACTION_CONTROL, Connection, connect, is_retryable, retry,
                          run_transaction)
from ._cursor import Cursor, Row
from ._errors import (DatabaseError, DataError, Error, IntegrityError, InterfaceError,
                      InternalError, NotSupportedError, OperationalError, OutcomeUnknownError,
                      PositionLostError, ProgrammingError, RetryableError, Warning)
from ._feed import Commit, Position, follow_changes
from ._limits import (SQLITE_LIMIT_ATTACHED, SQLITE_LIMIT_COLUMN, SQLITE_LIMIT_COMPOUND_SELECT,
                      SQLITE_LIMIT_EXPR_DEPTH, SQLITE_LIMIT_FUNCTION_ARG, SQLITE_LIMIT_LENGTH,
                      SQLITE_LIMIT_LIKE_PATTERN_LENGTH, SQLITE_LIMIT_SQL_LENGTH,
                      SQLITE_LIMIT_TRIGGER_DEPTH, SQLITE_LIMIT_VARIABLE_NUMBER,
                      SQLITE_LIMIT_VDBE_OP, SQLITE_LIMIT_WORKER_THREADS)
from ._session import linearizable_reads, read_after, read_position
from ._values import (PARSE_COLNAMES, PARSE_DECLTYPES, PrepareProtocol, adapters, converters,
                      register_adapter, register_converter)

__all__ = [
    "Binary", "Commit", "Connection", "Cursor", "DataError", "DatabaseError", "Date",
    "DateFromTicks", "Error", "IntegrityError", "InterfaceError", "InternalError",
    "LEGACY_TRANSACTION_CONTROL", "NotSupportedError", "OperationalError", "OutcomeUnknownError",
    "PARSE_COLNAMES", "PARSE_DECLTYPES", "Position", "PositionLostError", "PrepareProtocol",
    "ProgrammingError", "RetryableError", "Row", "SQLITE_LIMIT_ATTACHED", "SQLITE_LIMIT_COLUMN",
    "SQLITE_LIMIT_COMPOUND_SELECT", "SQLITE_LIMIT_EXPR_DEPTH", "SQLITE_LIMIT_FUNCTION_ARG",
    "SQLITE_LIMIT_LENGTH", "SQLITE_LIMIT_LIKE_PATTERN_LENGTH", "SQLITE_LIMIT_SQL_LENGTH",
    "SQLITE_LIMIT_TRIGGER_DEPTH", "SQLITE_LIMIT_VARIABLE_NUMBER", "SQLITE_LIMIT_VDBE_OP",
    "SQLITE_LIMIT_WORKER_THREADS", "Time", "TimeFromTicks", "Timestamp", "TimestampFromTicks",
    "Warning", "adapters", "apilevel", "connect", "converters", "follow_changes", "is_retryable",
    "linearizable_reads", "paramstyle", "read_after", "read_position", "register_adapter",
    "register_converter", "retry", "run_transaction", "sqlite_version", "sqlite_version_info",
    "threadsafety"]

__version__ = "0.8.0.dev0"

apilevel = "2.0"
paramstyle = "qmark"
threadsafety = 2

# This is the oldest SQLite that a server can have. Connection.sqlite_version is the actual one.
sqlite_version = "3.46.1"
sqlite_version_info = (3, 46, 1)

Binary = memoryview
Date = datetime.date
Time = datetime.time
Timestamp = datetime.datetime


def DateFromTicks(ticks: float) -> datetime.date:
    return Date(*time.localtime(ticks)[:3])


def TimeFromTicks(ticks: float) -> datetime.time:
    return Time(*time.localtime(ticks)[3:6])


def TimestampFromTicks(ticks: float) -> datetime.datetime:
    return Timestamp(*time.localtime(ticks)[:6])
