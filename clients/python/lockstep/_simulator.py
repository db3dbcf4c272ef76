"""Tells the control endpoint of lockstep-sim which test is running, and in which phase.

The simulator pauses its faults outside the tests' own code, and names the first test that fails.
"""
from __future__ import annotations

import http.client
import os
import unittest
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Any
from urllib.parse import urlencode, urlsplit

_TEXT_LENGTH_MAX = 500  # The simulator keeps no more of a name or an error.


class ControlError(Exception):
    """The control endpoint did not carry out a request."""


def is_present() -> bool:
    return bool(os.environ.get("LOCKSTEP_SIM_CONTROL"))


class Control:
    """Keeps the endpoint's address, because a test may clear the environment."""

    def __init__(self) -> None:
        self._url = os.environ["LOCKSTEP_SIM_CONTROL"]

    def post(self, route: str, is_optional: bool = False, **parameters: str) -> None:
        """An optional route is one that the simulator of release 0.3.0 does not have."""
        query = urlencode({name: text[:_TEXT_LENGTH_MAX] for name, text in parameters.items()},
                          errors="backslashreplace")
        try:
            with closing(http.client.HTTPConnection(urlsplit(self._url).netloc,
                                                    timeout=60)) as server:
                server.request("POST", f"{route}?{query}" if query else route)
                response = server.getresponse()
                problem = f"status {response.status}: {response.read(200)!r}"
                if response.status == 200 or (is_optional and response.status == 404):
                    return
        except (OSError, ValueError, http.client.HTTPException) as error:
            problem = str(error)
        raise ControlError(f"No simulator responds at LOCKSTEP_SIM_CONTROL={self._url} "
                           f"({problem}). Unset the variable if the simulator has ended.")

    def begin_suite(self) -> None:
        self.post("/begin-suite", is_optional=True)

    def end_suite(self) -> None:
        self.post("/end-suite", is_optional=True)

    def enter(self, test: str, phase: str) -> None:
        self.post("/test", is_optional=True, name=test, phase=phase)

    def finish(self, test: str, error: str | None) -> None:
        """`error` is None if the test has passed."""
        self.post("/test", is_optional=True, name=test,
                  phase="passed" if error is None else "failed", error=error or "")

    @contextmanager
    def running(self, test: str) -> Iterator[None]:
        self.enter(test, "run")
        try:
            yield
        finally:
            self.enter(test, "teardown")

    @contextmanager
    def watching(self, test: str, case: unittest.TestCase) -> Iterator[None]:
        """Reports the test as running during its method, but not in setUp() or tearDown()."""
        call = getattr(case, "_callTestMethod")  # unittest has no public hook at this point.

        def call_with_faults(method: Any) -> None:
            with self.running(test):
                call(method)

        setattr(case, "_callTestMethod", call_with_faults)
        try:
            yield
        finally:
            delattr(case, "_callTestMethod")
