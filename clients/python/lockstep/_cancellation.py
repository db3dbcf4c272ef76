"""Tells a blocking call that the task which awaited it has been cancelled.

A cancelled call starts no further statement or attempt, and ends its running statement by closing
its half of the socket. It then fails like a call whose time is up. The event loop only sets a flag,
so a socket is never touched by two threads. A commit is shielded, and goes on to its outcome.
"""
from __future__ import annotations

import contextlib
from collections.abc import Iterator
from contextvars import ContextVar

from ._clock import monotonic

CHECK_INTERVAL = 0.1  # A call that waits for a response looks at its flag this often, in seconds.
_SHIELDED_WAIT = 5.0


class Cancellation:
    """The state of one call."""

    def __init__(self, is_shielded: bool) -> None:
        self.is_shielded = is_shielded
        self._is_set = False
        self._overdue_at = float("inf")

    def set(self) -> None:
        self._is_set, self._overdue_at = True, monotonic() + _SHIELDED_WAIT

    @property
    def stops_call(self) -> bool:
        return self._is_set and not self.is_shielded

    def is_response_overdue(self) -> bool:
        """Is true once, _SHIELDED_WAIT seconds after the cancellation.

        A shielded request then counts as lost, and is settled by its key. Otherwise a proxy that
        withholds the response would keep the thread for as long as the node is alive.
        """
        if monotonic() < self._overdue_at:
            return False
        self._overdue_at = float("inf")
        return True


current: ContextVar[Cancellation | None] = ContextVar("lockstep_cancellation", default=None)


def is_cancelled() -> bool:
    cancellation = current.get()
    return cancellation is not None and cancellation.stops_call


@contextlib.contextmanager
def shielded() -> Iterator[None]:
    """A cancellation stops neither the requests of this block nor their repeats."""
    cancellation = current.get() or Cancellation(is_shielded=True)
    was_shielded, cancellation.is_shielded = cancellation.is_shielded, True
    try:
        yield
    finally:
        cancellation.is_shielded = was_shielded
