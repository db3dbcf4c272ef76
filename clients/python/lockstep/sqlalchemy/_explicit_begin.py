"""Tells a transaction that the application has begun from one that SQLAlchemy has begun for it.

SQLAlchemy calls the dialect's do_begin() for both, with the same argument. Only a session of
version 2.0 records the difference, so this module looks at which of SQLAlchemy's methods are
running.
"""
from __future__ import annotations

import inspect
import weakref
from collections.abc import Iterator
from types import FrameType
from typing import Any

from sqlalchemy import event
from sqlalchemy.orm import Session

# SQLAlchemy's methods that call begin() by themselves, with their variable for the connection.
_IMPLICIT_CALLERS = {"_autobegin": "self", "_connection_for_bind": "conn"}

_explicit: weakref.WeakSet[Any] = weakref.WeakSet()  # It holds transactions of sessions.


def callers_in_sqlalchemy() -> Iterator[FrameType]:
    """Yields the innermost run of SQLAlchemy's frames, which ends at the application's call."""
    frame, has_entered = inspect.currentframe(), False
    while frame:
        if frame.f_globals.get("__name__", "").startswith("sqlalchemy."):
            has_entered = True
            yield frame
        elif has_entered:
            return
        frame = frame.f_back


def is_explicit_begin(pooled: Any) -> bool:
    """Is called by do_begin(). It is false for every session, whose listener below decides.

    It searches the whole stack, because a tracer or a subclass may have wrapped begin(). It
    compares the connections, because a listener may begin a transaction on another one.
    """
    frame = inspect.currentframe()
    while frame:
        if variable := _IMPLICIT_CALLERS.get(frame.f_code.co_name):
            if getattr(frame.f_locals.get(variable), "_dbapi_connection", None) is pooled:
                return False
        frame = frame.f_back
    return True


def _note_session_begin(session: Session, transaction: Any) -> None:
    """Session.begin() also runs for a savepoint, and in SQLAlchemy 1.4 for a flush."""
    if transaction.parent is None and any(
            frame.f_code.co_name == "begin"
            and not (frame.f_locals.get("nested") or frame.f_locals.get("_subtrans"))
            for frame in callers_in_sqlalchemy()):
        _explicit.add(transaction)


def _tell_dialect(session: Session, transaction: Any, connection: Any) -> None:
    """It runs before the application's listeners, which may execute statements."""
    if transaction in _explicit and connection.dialect.driver == "lockstep":
        connection.dialect.include_ddl(connection.connection)


event.listen(Session, "after_transaction_create", _note_session_begin)
event.listen(Session, "after_begin", _tell_dialect, insert=True)
