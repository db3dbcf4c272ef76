"""The exceptions of DB-API 2.0, and how the server's error codes map to them.

Each also derives from its namesake in sqlite3, so that handlers for that module catch it.
"""
from __future__ import annotations

import re

try:
    import sqlite3 as _standard
except ImportError:
    class _NoSqlite:
        """Stands in for the module in a Python that was built without it."""

        def __getattr__(self, name: str) -> type[Exception]:
            return Exception

    _standard = _NoSqlite()  # type: ignore[assignment]


class Warning(_standard.Warning):
    """Required by DB-API 2.0. It is never raised."""


class Error(_standard.Error):
    """The base class of all errors.

    `code` is the server's error code, if the error came from the server. `sqlite_errorname` and
    `sqlite_errorcode` are set for the errors that SQLite has too.
    """

    code: str | None = None
    sqlite_errorname: str | None = None
    sqlite_errorcode: int | None = None


class InterfaceError(Error, _standard.InterfaceError):
    """The client was given invalid options."""


class DatabaseError(Error, _standard.DatabaseError):
    """The base class of errors that concern the database."""


class DataError(DatabaseError, _standard.DataError):
    """A value or request is too large."""


class OperationalError(DatabaseError, _standard.OperationalError):
    """A statement failed, or the cluster could not be used."""


class IntegrityError(DatabaseError, _standard.IntegrityError):
    """A constraint failed."""


class InternalError(DatabaseError, _standard.InternalError):
    """SQLite reported an internal error."""


class ProgrammingError(DatabaseError, _standard.ProgrammingError):
    """The API was misused, for example with the wrong number of parameters."""


class NotSupportedError(DatabaseError, _standard.NotSupportedError):
    """The feature needs a SQLite inside the application's process."""


class RetryableError(OperationalError):
    """The transaction had no effect. Roll back and run it again."""

    _outage_start: float | None = None  # Since when no node could run its statements.


class OutcomeUnknownError(OperationalError):
    """A commit may or may not take effect. Running it again could apply it twice."""

    def __init__(self, *args: object) -> None:
        super().__init__(*(_without_retry_words(each) if isinstance(each, str) else each
                           for each in args))


class PositionLostError(OperationalError):
    """The change feed cannot continue from this position. Read the tables again."""


# After these codes, a transaction can succeed if it is run again.
TRANSIENT_CODES = frozenset({
    "SQLITE_BUSY", "SQLITE_BUSY_SNAPSHOT", "TRANSACTION_TIMEOUT", "TRANSACTION_ABORTED",
    "STREAM_EXPIRED", "BATON_REUSED", "UNAVAILABLE", "OUTCOME_UNKNOWN"})

_CLASSES: dict[str, type[Error]] = {
    "SQLITE_CONSTRAINT": IntegrityError, "SQLITE_MISMATCH": IntegrityError,
    "SQLITE_TOOBIG": DataError, "REQUEST_TOO_LARGE": DataError,
    "SQLITE_INTERNAL": InternalError, "SQLITE_NOTFOUND": InternalError,
    "SQLITE_MISUSE": ProgrammingError, "SQLITE_RANGE": ProgrammingError,
    "INVALID_REQUEST": ProgrammingError,
    "SQLITE_CORRUPT": DatabaseError, "SQLITE_NOTADB": DatabaseError, "SQLITE_AUTH": DatabaseError}

_NUMBERS = {f"SQLITE_{name}": number for number, name in enumerate(
    "ERROR INTERNAL PERM ABORT BUSY LOCKED NOMEM READONLY INTERRUPT IOERR CORRUPT NOTFOUND FULL "
    "CANTOPEN PROTOCOL EMPTY SCHEMA TOOBIG CONSTRAINT MISMATCH MISUSE NOLFS AUTH FORMAT RANGE "
    "NOTADB".split(), 1)} | {"SQLITE_BUSY_SNAPSHOT": 517}

_CONSTRAINT_NAMES = {19 + 256 * number: f"SQLITE_CONSTRAINT_{name}" for number, name in enumerate(
    "CHECK COMMITHOOK FOREIGNKEY FUNCTION NOTNULL PRIMARYKEY TRIGGER UNIQUE VTAB ROWID PINNED "
    "DATATYPE".split(), 1)}
_NUMBERS |= {name: number for number, name in _CONSTRAINT_NAMES.items()}

_FOREIGN_KEY_FAILED = "FOREIGN KEY constraint failed"
_CONSTRAINT_MESSAGES = {"UNIQUE constraint failed": "SQLITE_CONSTRAINT_UNIQUE",
                        "NOT NULL constraint failed": "SQLITE_CONSTRAINT_NOTNULL",
                        _FOREIGN_KEY_FAILED: "SQLITE_CONSTRAINT_FOREIGNKEY",
                        "CHECK constraint failed": "SQLITE_CONSTRAINT_CHECK",
                        "cannot store ": "SQLITE_CONSTRAINT_DATATYPE"}

# The server's advice is for users of its protocol.
_ADVICE = {
    "UNAUTHORIZED": ("send Basic credentials or the bearer token USER:PASSWORD",
                     "check the connection's user and password"),
    "SQLITE_MISUSE": ("send them one by one, or as a sequence",
                      "you can only execute one statement at a time, except with executescript()")}


def _without_retry_words(message: str) -> str:
    """Programs for sqlite3 repeat a write whose OperationalError says "locked" or "busy"."""
    for pattern, replacement in (("sqlite_busy_snapshot", "conflict"),
                                 ("(sqlite_)?busy", "overloaded"), ("(sqlite_|b)?locked", "held")):
        message = re.sub(pattern, replacement, message, flags=re.IGNORECASE)
    return message


def unwrap(error: BaseException | None) -> Error | None:
    """Returns `error` if it is this package's, or else the one that a framework wrapped in it."""
    seen = set()
    while error is not None and not isinstance(error, Error) and id(error) not in seen:
        seen.add(id(error))
        error = error.__cause__
    return error if isinstance(error, Error) else None


def is_conflict(error: BaseException | None) -> bool:
    """Tells whether `error` is a RetryableError that other transactions can cause."""
    found = unwrap(error)
    return isinstance(found, RetryableError) and found.code in (
        "SQLITE_BUSY_SNAPSHOT", "TRANSACTION_TIMEOUT")


def _constraint_name(message: str, extended_code: int | None) -> str:
    name = _CONSTRAINT_NAMES.get(extended_code or 0)
    if name is None:  # Release 0.5.0 and some virtual tables give only the primary code.
        return next((found for start, found in _CONSTRAINT_MESSAGES.items()
                     if message.startswith(start)), "SQLITE_CONSTRAINT")
    # Programs rely on the documented names of these two cases. SQLite runs RESTRICT as a trigger.
    if name in ("SQLITE_CONSTRAINT_PRIMARYKEY", "SQLITE_CONSTRAINT_ROWID"):
        return "SQLITE_CONSTRAINT_UNIQUE"
    return "SQLITE_CONSTRAINT_FOREIGNKEY" if message == _FOREIGN_KEY_FAILED else name


def server_error(code: str, message: str, kind: type[Error] | None = None,
                 extended_code: int | None = None) -> Error:
    """Returns the exception for an error of the server. `kind` overrides its class."""
    chosen: type[Error] = _CLASSES.get(code, OperationalError) if kind is None else kind
    error = chosen(message.replace(*_ADVICE[code]) if code in _ADVICE else message)
    error.code = code
    name = _constraint_name(message, extended_code) if code == "SQLITE_CONSTRAINT" else code
    if name in _NUMBERS:
        error.sqlite_errorname, error.sqlite_errorcode = name, _NUMBERS[name]
    return error
