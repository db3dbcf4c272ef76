"""Finds the cluster of `lockstep-sim test`, and keeps its faults away from the test runner."""
import http.client
import inspect
import os
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Optional
from urllib.parse import urlsplit

from django.core.exceptions import ImproperlyConfigured

# In these methods Django opens the transaction around a TestCase, loads fixtures, and flushes.
# An application cannot retry any of that. Django has no hook for them that all runners call.
RUNNER_METHODS = {"_enter_atomics", "_fixture_setup", "_fixture_teardown"}


def cluster() -> Optional[str]:
    """The addresses of the simulated cluster, if this process runs under the simulator."""
    return os.environ.get("LOCKSTEP_URLS") if os.environ.get("LOCKSTEP_SIM_CONTROL") else None


def is_called_by_runner() -> bool:
    frame = inspect.currentframe()
    while frame is not None:
        if (frame.f_code.co_name in RUNNER_METHODS
                and frame.f_globals.get("__name__") == "django.test.testcases"):
            return True
        frame = frame.f_back
    return False


def allow_faults(allow: bool) -> None:
    control = os.environ["LOCKSTEP_SIM_CONTROL"]
    try:
        with closing(http.client.HTTPConnection(urlsplit(control).netloc, timeout=60)) as server:
            server.request("POST", "/resume-faults" if allow else "/pause-faults")
            problem = None if (status := server.getresponse().status) == 200 else f"status {status}"
    except (OSError, http.client.HTTPException) as error:
        problem = str(error)
    if problem is not None:
        raise ImproperlyConfigured(f"No simulator responds at LOCKSTEP_SIM_CONTROL={control} "
                                   f"({problem}). Unset the variable if the simulator has ended.")


@contextmanager
def without_faults() -> Iterator[None]:
    allow_faults(False)
    try:
        yield
    finally:
        allow_faults(True)
