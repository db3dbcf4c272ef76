"""Runs the statements of executemany and executescript in few requests."""
from __future__ import annotations

from ._errors import Error, OperationalError, OutcomeUnknownError, RetryableError
from ._hrana import Result
from ._sql import Kind, Sql, Statement
from ._stream import Stream

# A request of this size is far below the server's limits, and its response can be stored whole
# with an idempotency key.
_STATEMENTS_MAX = 2000
_BYTES_MAX = 4 << 20


class Batch:
    """Collects reads and writes. Any other statement changes the connection, and runs alone."""

    def __init__(self, stream: Stream) -> None:
        self.changed_rows = 0
        self.may_have_effects = False  # A statement succeeded, or another ran in between.
        self.skipped: list[Statement] = []  # They were added, but an error kept them from running.
        self._stream = stream
        self._pending: list[Statement] = []
        self._size = 0
        self._has_committed = False
        self._error: BaseException | None = None

    def add(self, sql: Sql, statement: bytes) -> None:
        is_alone = sql.kind not in (Kind.READ, Kind.WRITE) or sql.word in ("pragma", "vacuum")
        if is_alone or self._error or len(self._pending) == _STATEMENTS_MAX or (
                self._size + len(statement) > _BYTES_MAX) or (
                self._pending and not self._stream.may_follow(self._pending[-1][0], sql)):
            try:
                self.flush()
            except Error:
                self.skipped.append((sql, statement))
                raise
        self._pending.append((sql, statement))
        self._size += len(statement)
        if is_alone:
            self.flush()

    def flush(self) -> None:
        """Runs the collected statements until one fails. Later calls raise that error again."""
        if self._error:
            raise self._error
        pending, self._pending, self._size = self._pending, [], 0
        results: list[Result] = []
        try:
            self._run(pending, results)
        except BaseException as error:
            self._error = error
            if isinstance(error, Error) and not isinstance(error, OutcomeUnknownError):
                has_run = error.sqlite_errorcode and not isinstance(error, RetryableError)
                self.skipped = pending[len(results) + bool(has_run):]
            raise
        finally:
            self.may_have_effects = self.may_have_effects or bool(results)
        self.changed_rows += sum(int(result["affected_row_count"]) for result in results)
        if results and not self._stream.in_transaction:
            self._has_committed = True

    def _run(self, statements: list[Statement], results: list[Result]) -> None:
        try:
            if len(statements) == 1:
                self._stream.execute(*statements[0], results)
            elif statements:
                self._stream.run(statements, results)
        except RetryableError as cause:
            if not self._has_committed and (not results or self._stream.in_transaction):
                raise
            error = OperationalError(
                f"earlier statements of this call have committed, but then: {cause}")
            error.code = cause.code
            raise error from cause
