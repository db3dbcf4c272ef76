"""Tells a blocking call that the task which awaited it has been cancelled.

A cancelled call starts no further statement or attempt, and ends its running statement by closing
its half of the socket. It then fails like a call whose time is up. The event loop only sets a flag,
so a socket is never touched by two threads.
"""
from __future__ import annotations

import contextlib
from collections.abc import Iterator
from contextvars import ContextVar

CHECK_INTERVAL = 0.1  # A call that waits for a response looks at its flag this often, in seconds.


class Cancellation:
    """The flag of one call."""

    is_set = False


current: ContextVar[Cancellation | None] = ContextVar("lockstep_cancellation", default=None)


def is_cancelled() -> bool:
    cancellation = current.get()
    return cancellation is not None and cancellation.is_set


@contextlib.contextmanager
def shielded() -> Iterator[None]:
    """The requests of this block run to their end."""
    token = current.set(None)
    try:
        yield
    finally:
        current.reset(token)
