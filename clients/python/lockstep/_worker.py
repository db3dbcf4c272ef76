"""The thread on which an asynchronous connection makes its blocking calls, one after another.

A cancellation never raises an exception in a call. It sets a flag that makes a statement fail
early, and whatever must follow is queued behind the call. A commit ignores the flag, and so reaches
its outcome with its one idempotency key.
"""
from __future__ import annotations

import asyncio
import atexit
import concurrent.futures
import contextlib
import contextvars
import os
import queue
import threading
from collections.abc import Callable
from typing import Any, TypeVar

from . import _cancellation
from ._clock import monotonic
from ._errors import ProgrammingError

T = TypeVar("T")

# At exit, the workers together get this many seconds to finish their calls and roll back.
_EXIT_WAIT = 3.0
_running: set[Worker] = set()


class _Outcome(asyncio.Future):  # type: ignore[type-arg]
    """Reacts inside Task.cancel(), before any task can queue another call, such as a commit.

    The task calls this method even if the result has arrived and the task has not yet resumed.
    """

    on_cancel: Callable[[], None] | None = None

    def cancel(self, msg: Any = None) -> bool:
        was_cancelled = super().cancel(msg)
        on_cancel, self.on_cancel = self.on_cancel, None
        if on_cancel:
            on_cancel()
        return was_cancelled

    def settle(self, result: object, error: BaseException | None) -> None:
        if self.done():
            return
        if error is None:
            self.set_result(result)
        else:  # A future cannot hold StopIteration.
            self.set_exception(RuntimeError(repr(error)) if isinstance(error, StopIteration)
                               else error)


class Worker:
    """Its queue has an entry for each call that a task awaits or has given up."""

    def __init__(self, close: Callable[[], None]) -> None:
        """The thread ends with `close`, which must not refer to the owner of the worker."""
        self.is_stopped = False
        self.closer = close
        self._awaited = 0  # The number of calls for which a task is waiting.
        self._pid = os.getpid()
        self._jobs: queue.SimpleQueue[Callable[[], object] | None] = queue.SimpleQueue()
        self._thread = threading.Thread(target=self._run, name="lockstep", daemon=True)
        self._thread.start()
        _running.add(self)

    @property
    def is_current(self) -> bool:
        return threading.current_thread() is self._thread

    def _run(self) -> None:
        while job := self._jobs.get():
            with contextlib.suppress(Exception):  # Only a job that no task awaits can raise one.
                job()
            del job  # It would keep a dropped connection alive.
        _running.discard(self)

    def post(self, function: Callable[[], object]) -> None:
        """Queues a call whose result is not needed."""
        self._jobs.put(function)

    async def call(self, function: Callable[[], T], abort: Callable[[], None] | None = None) -> T:
        """Without `abort`, the call runs even if it is cancelled.

        Otherwise a cancelled call is left out or ended early, and `abort` runs after it.
        """
        self._check()
        self._awaited += 1
        try:
            return await self._submit(function, abort)  # type: ignore[no-any-return]
        finally:
            self._awaited -= 1

    def call_blocking(self, function: Callable[[], T], action: str) -> T:
        """Serves an attribute, which cannot be awaited. It blocks the event loop.

        It does not wait behind another task's statement, which may itself wait for the loop.
        """
        self._check()
        if self.is_current:
            return function()
        if self._awaited:
            raise ProgrammingError(f"cannot {action} while another task uses the connection; do it "
                                   "in a function that you pass to the connection's run()")
        outcome: concurrent.futures.Future[T] = concurrent.futures.Future()
        context = contextvars.copy_context()

        def job() -> None:
            try:
                outcome.set_result(context.run(function))
            except BaseException as error:
                outcome.set_exception(error)
        self.post(job)
        return outcome.result()

    def _check(self) -> None:
        if self._pid != os.getpid():
            raise ProgrammingError("an asynchronous connection cannot be used after a fork; open "
                                   "another in this process")
        if self.is_stopped:
            raise ProgrammingError("Cannot operate on a closed database.")

    def _submit(self, function: Callable[[], object], abort: Callable[[], None] | None) -> _Outcome:
        loop, context = asyncio.get_running_loop(), contextvars.copy_context()
        outcome = _Outcome(loop=loop)
        cancellation = _cancellation.Cancellation(is_shielded=abort is None)
        context.run(_cancellation.current.set, cancellation)

        def cancel() -> None:
            cancellation.set()
            if abort:
                self.post(abort)
        outcome.on_cancel = cancel

        def job() -> None:
            if cancellation.stops_call:
                return
            try:
                result = context.run(function)
            except BaseException as error:
                loop.call_soon_threadsafe(outcome.settle, None, error)
            else:
                loop.call_soon_threadsafe(outcome.settle, result, None)
        self.post(job)
        return outcome

    def stop(self) -> None:
        """Closes after the queued calls, without waiting. A finalizer may call it."""
        if not self.is_stopped:
            self.is_stopped = True
            self._jobs.put(self.closer)
            self._jobs.put(None)

    async def close(self) -> None:
        """Like stop(), but the first call waits."""
        if not self.is_stopped and self._pid == os.getpid():
            closed = self._submit(self.closer, None)
            self.is_stopped = True
            self._jobs.put(None)
            await closed


@atexit.register
def _finish() -> None:
    workers, deadline = list(_running), monotonic() + _EXIT_WAIT
    for worker in workers:
        worker.stop()
    for worker in workers:
        worker._thread.join(max(0, deadline - monotonic()))
