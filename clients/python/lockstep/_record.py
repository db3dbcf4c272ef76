"""The statements of an open transaction, and a hash of all that the application saw of each.

A transaction whose stream is lost runs again on a new stream. If every hash is the same, the
application would have sent the same statements had it begun then, so it can continue.

A claim (docs/reference/claims.md) is such a repeat that goes before other writes, and gets the
times and random values of the first run.
"""
from __future__ import annotations

import hashlib
import json
import marshal
from typing import Any, NamedTuple

from ._clock import monotonic
from ._hrana import Reply, with_member
from ._spool import Spool
from ._sql import Kind, Sql, Statement

# These two are the server's. A statement and each argument count their bytes, but at least 8.
_BYTES_MAX = 1 << 20
_ITEM_BYTES_MIN = 8
_JSON_GROWTH_MAX = 16  # JSON makes no argument more than this many times larger.
# Few transactions are repeated, so the first results are kept, and hashed only when needed.
_UNHASHED_BYTES_MAX = 64 << 10
# The server rolls back a transaction that is idle for this many seconds. It later closes the
# stream, and then no longer tells whether the transaction timed out or was cancelled.
_IDLE_MAX = 60.0
# These errors depend only on the statement and the data. Others may be a cancellation.
_REPEATABLE_CODES = frozenset({
    "", "RESPONSE_TOO_LARGE", "SQLITE_AUTH", "SQLITE_CONSTRAINT", "SQLITE_ERROR", "SQLITE_MISMATCH",
    "SQLITE_MISUSE", "SQLITE_RANGE", "SQLITE_READONLY", "SQLITE_TOOBIG"})
_BEGIN_IMMEDIATE = b'{"sql":"BEGIN IMMEDIATE"}'


def is_recordable(sql: Sql) -> bool:
    # A COMMIT in a form that the client does not recognize has no idempotency key.
    may_commit = sql.word in ("commit", "end") and sql.kind is not Kind.COMMIT
    return not (sql.is_exclusive or sql.creates_objects or may_commit)


class Request(NamedTuple):
    statements: list[Statement]
    rowid_before: int
    seen: list[Any] | bytes  # What _observe() returned, or its hash.
    has_parts: bool  # The last rows were a Spool, whose hash is not that of a list.

    def is_matched_by(self, reply: Reply, skipped: int) -> bool:
        digest = self.seen if isinstance(self.seen, bytes) else _digest(self.seen)
        return _digest(_observe(reply, skipped, self.rowid_before)[0]) == digest


class Start(NamedTuple):
    """The connection before the transaction's first request.

    Its baton holds the PRAGMAs and the counters, and works on every node.
    """

    baton: str | None
    settings: list[Statement]
    unsent_settings: list[Statement]  # The baton lacks these.
    has_counters: bool = True  # It is false if the baton has been of no use.


class Run:
    """What a claim needs from the transaction's latest run: its ticket and its stamps."""

    def __init__(self) -> None:
        self.ticket = ""  # Without one, the transaction cannot be claimed.
        self._stamps: dict[tuple[int, int], str] = {}  # By request and statement.

    def note(self, number: int, reply: Reply, skipped: int) -> None:
        """Takes the reply to the request with this number, which began with `skipped` PRAGMAs."""
        self.ticket = reply.ticket or self.ticket
        if reply.stamps:
            for position, stamp in reply.stamps.items():
                self._stamps[number, int(position) - skipped] = stamp

    def stamped(self, number: int, request: Request) -> list[bytes]:
        """Returns the statements of a request as a claim sends them."""
        statements = [text for _, text in request.statements]
        # A claim takes the writer at once, because its reads would otherwise wait for a leader.
        if number == 0 and request.statements[0][0].kind is Kind.BEGIN_DEFERRED:
            statements[0] = _BEGIN_IMMEDIATE
        return [with_member(text, b"stamp", stamp) if (stamp := self._stamps.get((number, index)))
                else text for index, text in enumerate(statements)]


class Record:
    def __init__(self, start: Start, last_rowid: int) -> None:
        self.start = start
        self.requests: list[Request] = []
        self.run = Run()
        self.has_changed_rows = False
        self._last_rowid = last_rowid
        # At first the size is that of the JSON, which is cheap to find and never too small.
        self._size = self._reply_bytes = 0
        self._has_exact_size = False
        self._active_at = monotonic()

    @property
    def is_stale(self) -> bool:
        return monotonic() - self._active_at > _IDLE_MAX

    @property
    def is_too_large(self) -> bool:
        return self._size > _BYTES_MAX

    @property
    def has_only_locked(self) -> bool:
        """No result would show that another transaction has had the lock meanwhile."""
        return len(self.requests) == 1 and len(self.requests[0].statements) == 1

    def add(self, statements: list[Statement], reply: Reply, skipped: int) -> bool:
        """Returns false if the transaction can no longer be repeated.

        The first `skipped` results of the reply are those of PRAGMAs before the transaction.
        """
        self._count(statements)
        if self.is_too_large or reply.code not in _REPEATABLE_CODES or not all(
                [is_recordable(sql) for sql, _ in statements]):
            return False
        seen, rowid = _observe(reply, skipped, self._last_rowid)
        self._reply_bytes += reply.size
        self.run.note(len(self.requests), reply, skipped)
        self.has_changed_rows = self.has_changed_rows or any(
            [result["affected_row_count"] for result in reply.results])
        self.requests.append(Request(
            statements, self._last_rowid,
            seen if self._reply_bytes <= _UNHASHED_BYTES_MAX else _digest(seen),
            isinstance(seen[-1][0], Spool)))
        self._last_rowid, self._active_at = rowid, monotonic()
        return True

    def _count(self, statements: list[Statement]) -> None:
        if not self._has_exact_size:
            self._size += sum([len(text) for _, text in statements])
            if not self.is_too_large:
                return
            self._size, self._has_exact_size = 0, True
            statements = [*(each for request in self.requests for each in request.statements),
                          *statements]
        self._size += sum([_exact_size(text) for _, text in statements])


def _exact_size(text: bytes) -> int:
    if len(text) > _JSON_GROWTH_MAX * _BYTES_MAX:
        return len(text)
    statement = json.loads(text)
    sizes = [len(statement["sql"].encode())]
    for value in (*statement.get("args", ()),
                  *(each["value"] for each in statement.get("named_args", ()))):
        sizes.append(len(value["value"].encode()) if value["type"] == "text"
                     else len(value.get("base64", "").rstrip("=")) * 3 // 4)
    return sum([max(_ITEM_BYTES_MIN, size) for size in sizes])


def _observe(reply: Reply, skipped: int, rowid: int) -> tuple[list[Any], int]:
    """Returns what the application can see of a reply, and the last inserted rowid after it."""
    seen: list[Any] = [(None, reply.code, reply.message, reply.in_transaction)]
    for result in reply.results[skipped:]:
        # Where the old stream repeats a rowid from before the transaction, a new one has none or 0.
        rowid = int(result["last_insert_rowid"] or 0) or rowid
        seen.append((result["rows"], result["cols"], result["affected_row_count"], rowid))
    return seen, rowid


def _digest(seen: list[Any]) -> bytes:
    plain = [(rows.digest() if isinstance(rows, Spool) else rows, rest) for rows, *rest in seen]
    # Version 2 of this format does not depend on which objects are shared or interned.
    return hashlib.sha256(marshal.dumps(plain, 2)).digest()
