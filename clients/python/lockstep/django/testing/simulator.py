"""Finds the cluster of `lockstep-sim test`, and keeps its faults away from the test runner."""
import inspect
import os
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Optional

from django.core.exceptions import ImproperlyConfigured

from ..._simulator import Control, ControlError, is_present

# In these methods Django opens the transaction around a TestCase, loads fixtures, and flushes.
# An application cannot retry any of that. Django has no hook for them that all runners call.
RUNNER_METHODS = {"_enter_atomics", "_fixture_setup", "_fixture_teardown"}


def cluster() -> Optional[str]:
    """The addresses of the simulated cluster, if this process runs under the simulator."""
    return os.environ.get("LOCKSTEP_URLS") if is_present() else None


def is_called_by_runner() -> bool:
    frame = inspect.currentframe()
    while frame is not None:
        if (frame.f_code.co_name in RUNNER_METHODS
                and frame.f_globals.get("__name__") == "django.test.testcases"):
            return True
        frame = frame.f_back
    return False


def allow_faults(allow: bool) -> None:
    try:
        Control().post("/resume-faults" if allow else "/pause-faults")
    except ControlError as error:
        raise ImproperlyConfigured(str(error)) from None


@contextmanager
def without_faults() -> Iterator[None]:
    allow_faults(False)
    try:
        yield
    finally:
        allow_faults(True)
