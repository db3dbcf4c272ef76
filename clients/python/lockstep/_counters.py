"""What the client knows about last_insert_rowid(), changes() and total_changes().

A new stream starts them at 0. SQL that calls one is refused until its value is right again.
"""
from __future__ import annotations

from ._errors import OperationalError
from ._hrana import Result
from ._sql import COUNTERS, Sql, Statement


class Counters:
    def __init__(self) -> None:
        self.last_rowid = 0  # It survives the loss of a stream.
        self._lost: set[str] = set()

    def note_new_stream(self) -> None:
        self._lost = set(COUNTERS)

    def note_result(self, sql: Sql, result: Result, has_stream: bool) -> None:
        """`has_stream` is false if the stream that gave the result has been replaced."""
        rowid = result["last_insert_rowid"]
        if rowid is not None:
            self.last_rowid = int(rowid)
        if self._lost and has_stream:
            # A stream that has inserted no rowid reports 0 for an upsert or a WITHOUT ROWID table.
            if rowid not in (None, "0"):
                self._lost.discard("last_insert_rowid")
            if sql.changes_rows:
                self._lost.discard("changes")

    def note_failure(self, sql: Sql, code: str) -> None:
        """Only these errors show that the statement has run, and so has set changes()."""
        if sql.writes_rows and code in ("SQLITE_CONSTRAINT", "SQLITE_MISMATCH"):
            self._lost.discard("changes")

    def is_lost_for(self, sql: Sql) -> bool:
        return bool(self._lost) and not self._lost.isdisjoint(sql.counters)

    def find_lost(self, statements: list[Statement]) -> str | None:
        """Returns the name of a function whose value is lost, if a statement calls one."""
        if not self._lost:
            return None
        return next((name for sql, _ in statements for name in sql.counters if name in self._lost),
                    None)

    def check(self, statements: list[Statement]) -> None:
        name = self.find_lost(statements)
        if name == "total_changes":
            self._lost.discard(name)  # No statement could make it right again.
            raise OperationalError("the value of total_changes was lost when a node failed, and "
                                   "counts from 0 again; the cursor's rowcount is never lost")
        if name:
            raise OperationalError(f"the value of {name}() was lost when a node failed; use the "
                                   "cursor's lastrowid and rowcount, which are never lost")
