"""A pytest plugin with the fixture `lockstep_node`, and with support for `lockstep-sim test`.

Under the simulator it pauses the seed's faults during collection, setup and teardown, and reports
each test's result.
pytest loads it from the installed package, or with `-p lockstep.pytest_plugin`.
"""
from __future__ import annotations

import sys
import unittest
from collections.abc import Generator, Iterator
from typing import Any

import pytest

from . import _node, _simulator

_NAME = "lockstep-sim"


class _Reporter:
    def __init__(self, control: _simulator.Control) -> None:
        self._control = control
        self._error: str | None = None  # The first one of the current test.

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_protocol(self, item: Any) -> Generator[None, Any, None]:
        self._error = None
        self._control.enter(item.nodeid, "setup")
        yield
        self._control.finish(item.nodeid, self._error)

    @pytest.hookimpl(hookwrapper=True, trylast=True)
    def pytest_runtest_call(self, item: Any) -> Generator[None, Any, None]:
        case = getattr(item, "instance", None)
        with (self._control.watching(item.nodeid, case) if isinstance(case, unittest.TestCase)
              else self._control.running(item.nodeid)):
            yield

    def pytest_runtest_logreport(self, report: Any) -> None:
        if report.failed and self._error is None:
            crash = getattr(report.longrepr, "reprcrash", None)
            self._error = str(crash.message).partition("\n")[0] if crash else ""


def _begin(config: Any) -> None:
    if not _simulator.is_present() or config.pluginmanager.has_plugin(_NAME):
        return
    control = _simulator.Control()
    try:
        control.begin_suite()
    except _simulator.ControlError as error:
        # The plugin loads in every run of pytest, also in one that does not use Lockstep.
        print(f"lockstep: warning: {error}", file=sys.stderr)
        config.pluginmanager.register(object(), _NAME)
        return
    config.add_cleanup(control.end_suite)
    config.pluginmanager.register(_Reporter(control), _NAME)


@pytest.hookimpl(tryfirst=True)
def pytest_load_initial_conftests(early_config: Any) -> None:
    _begin(early_config)


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config: Any) -> None:
    """Begins the suite if a conftest.py has named the plugin, which is too late for the above."""
    config.addinivalue_line("markers", "lockstep_flags(*flags): flags of lockstepd for the "
                                       "fixture lockstep_node")
    _begin(config)


@pytest.fixture
def lockstep_node(request: Any) -> Iterator[_node.Node]:
    """A private Lockstep node with an empty database, at `.address` and `.url`.

    The closest marker `lockstep_flags` gives it flags. Its data is deleted after the test.
    """
    program = _node.find_server()
    if program is None:
        raise pytest.fail.Exception(
            "The fixture lockstep_node needs the program lockstepd. Install the wheel "
            "lockstep-db-server, or put lockstepd on the PATH.", pytrace=False)
    marker = request.node.get_closest_marker("lockstep_flags")
    try:
        node = _node.Node(program, [str(flag) for flag in marker.args] if marker else [])
    except _node.StartError as error:
        raise pytest.fail.Exception(str(error), pytrace=False) from None
    yield node
    node.stop()
