"""The positions that session reads depend on: for each cluster, the highest log index seen.

All connections of a process share them, whatever their addresses, user and read level, so the
process reads its own writes. A position from outside may be forged. It therefore applies only to
its read_after() block, and only indexes that a node has reported become shared.
"""
from __future__ import annotations

import contextlib
import os
import re
import threading
from collections.abc import Iterator
from contextvars import ContextVar
from dataclasses import dataclass
from typing import NamedTuple

from ._http import Response

READ_LEVELS = ("linearizable", "session")
_POSITION = re.compile(r"([0-9a-f]{1,64})\.([0-9]{1,18})")
_UNKNOWN = "unknown"
# The text of a position names at most this many clusters. Reads from the others are linearizable.
_CLUSTERS_MAX = 8


@dataclass
class _Shared:
    index: int = 0
    is_known: bool = False  # If false, the process may have seen something above `index`.
    lost_at: int = 0  # The value of _losses when it last became unknown.


class Floor:
    """The position of one read_after() block. A cluster without an entry is read linearizably."""

    def __init__(self, position: str | None) -> None:
        self.is_empty = position is None
        self.has_sent_request = False
        parts = (position or "").split(":", _CLUSTERS_MAX)[:_CLUSTERS_MAX]
        self.indexes = {found[1]: int(found[2])
                        for found in map(_POSITION.fullmatch, parts) if found}


class Ticket(NamedTuple):
    """Describes one request from begin() to end()."""

    headers: bytes = b""
    has_position: bool = False
    losses: int = 0


_UNTRACKED = Ticket()
_floors: ContextVar[tuple[Floor, ...]] = ContextVar("lockstep_floors", default=())
_is_linearizable: ContextVar[bool] = ContextVar("lockstep_is_linearizable", default=False)
_is_tracking = False  # A process that does not use session reads asks for no positions.
_lock = threading.RLock()  # Connection.__del__ can send a request at any point.
_shared: dict[str, _Shared] = {}  # By the cluster's ID.
_losses = 0


def _renew_lock() -> None:
    global _lock
    _lock = threading.RLock()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_renew_lock)


def start_tracking() -> None:
    global _is_tracking
    _is_tracking = True


def _usable_index(cluster_id: str) -> int | None:
    shared = _shared.get(cluster_id)
    if not shared or not shared.is_known:
        return None
    index = shared.index
    for floor in _floors.get():
        if not floor.is_empty:
            if cluster_id not in floor.indexes:
                return None
            index = max(index, floor.indexes[cluster_id])
    return index


def begin(cluster_id: str, reads_in_session: bool) -> Ticket:
    if not _is_tracking:
        return _UNTRACKED
    level = b"session" if reads_in_session and not _is_linearizable.get() else b"linearizable"
    headers = b"X-Lockstep-Read-Level: %b\r\n" % level
    with _lock:
        for floor in _floors.get():
            floor.has_sent_request = True
        if (index := _usable_index(cluster_id)) is not None:
            headers += b"X-Lockstep-Position: %b.%d\r\n" % (cluster_id.encode(), index)
        return Ticket(headers, index is not None, _losses)


def end(ticket: Ticket, cluster_id: str, response: Response | None) -> None:
    """Follows a request that may have run. `cluster_id` is empty if the request named none."""
    if not _is_tracking:
        return
    cluster_id = cluster_id or (response.cluster_id if response else "")
    found = response and _POSITION.fullmatch(response.header("x-lockstep-position"))
    with _lock:
        if found and found[1] == cluster_id:
            _advance(ticket, cluster_id, int(found[2]))
        elif cluster_id:
            _lose(cluster_id)
        elif not response or response.status >= 500:  # Otherwise it is from release 0.3.0.
            for each in list(_shared):
                _lose(each)


def _lose(cluster_id: str) -> None:
    global _losses
    _losses += 1
    shared = _shared.setdefault(cluster_id, _Shared())
    shared.is_known, shared.lost_at = False, _losses


def _advance(ticket: Ticket, cluster_id: str, index: int) -> None:
    shared = _shared.setdefault(cluster_id, _Shared())
    shared.index = max(shared.index, index)
    # The response to a request without a position covers all that was committed before the request.
    if not ticket.has_position and ticket.losses >= shared.lost_at:
        shared.is_known = True
    for floor in _floors.get():
        if not ticket.has_position:
            floor.indexes[cluster_id] = index
        elif floor.indexes.get(cluster_id, 0) > shared.index:
            del floor.indexes[cluster_id]  # It may not exist, so one linearizable read replaces it.


def note_commit(cluster_id: str, index: int) -> None:
    """The application has seen this entry of the change feed."""
    with _lock:
        shared = _shared.setdefault(cluster_id, _Shared())
        shared.index = max(shared.index, index)


def read_position() -> str:
    """Returns a text for read_after() that covers all that this process has written or read."""
    start_tracking()
    with _lock:
        known = [f"{cluster_id}.{index}" for cluster_id in list(_shared)
                 if (index := _usable_index(cluster_id)) is not None]
    return ":".join(known[-_CLUSTERS_MAX:]) or _UNKNOWN


@contextlib.contextmanager
def applying(floor: Floor) -> Iterator[None]:
    start_tracking()
    token = _floors.set((*_floors.get(), floor))
    try:
        yield
    finally:
        _floors.reset(token)


def read_after(position: str | None) -> contextlib.AbstractContextManager[None]:
    """In this block, session reads also see all that a read_position() of another process covers.

    The text need not be trusted: an invalid one makes a read linearizable. None has no effect.
    """
    if position is not None and not isinstance(position, str):
        raise TypeError("read_after() takes the str that read_position() returned, or None, not "
                        f"{type(position).__name__}")
    return applying(Floor(position))


@contextlib.contextmanager
def linearizable_reads() -> Iterator[None]:
    """In this block, reads are linearizable, unless their transaction has already read."""
    token = _is_linearizable.set(True)
    try:
        yield
    finally:
        _is_linearizable.reset(token)
