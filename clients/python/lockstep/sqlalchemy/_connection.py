"""The DB-API connection of the dialect, which listeners take for one of sqlite3."""
from __future__ import annotations

import sqlite3
import warnings
from typing import Any

from .._connection import Connection


class ListenedConnection(Connection):
    """Passes `isinstance(connection, sqlite3.Connection)`.

    The usual listener turns foreign keys on only after this test, so without it cascades and
    reference checks would stop without an error.
    """

    _was_tested = False

    @property  # type: ignore[misc]
    def __class__(self) -> type[Any]:
        self._was_tested = True
        return sqlite3.Connection

    def _refuse_callback(self, *arguments: object, **options: object) -> Any:
        """Only warns behind such a test, which an application may use to leave out Lockstep."""
        if not self._was_tested:
            self._needs_local_sqlite()
        warnings.warn("a listener for sqlite3 connections adds a function, collation or extension, "
                      "which has no effect because SQL runs on the Lockstep server. Load it there "
                      "as an extension, or skip it for a lockstep.Connection", RuntimeWarning,
                      stacklevel=2)

    create_function = create_aggregate = create_window_function = _refuse_callback
    create_collation = enable_load_extension = load_extension = _refuse_callback
