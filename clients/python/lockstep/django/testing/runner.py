"""Reports the tests of `manage.py test` to lockstep-sim, whichever TEST_RUNNER runs them.

Django has no hooks around a test, so this wraps the run() methods of unittest. pytest runs no
unittest suite, and leaves the reporting to its own plugin.
"""
import re
import unittest
from typing import Any, Optional

from ..._simulator import Control

# In a traceback, the exception follows the last frame's indented lines.
_EXCEPTION = re.compile(r'.*^  File "[^\n]*\n(?: [^\n]*\n)*([^\n]*)', re.DOTALL | re.MULTILINE)


def _problems(result: Any) -> list[list[Any]]:
    return [getattr(result, name, []) for name in ("errors", "failures", "unexpectedSuccesses")]


def _first_error(result: Any, counts_before: list[int]) -> Optional[str]:
    for problems, count in zip(_problems(result), counts_before):
        if len(problems) > count:
            problem = problems[count]
            found = _EXCEPTION.match(str(problem[1])) if isinstance(problem, tuple) else None
            return found[1] if found else ""
    return None


class _Reporter:
    def __init__(self) -> None:
        self._control = Control()
        self._run_suite, self._run_case = unittest.TestSuite.run, unittest.TestCase.run
        self._is_in_suite = False

    def run_suite(self, suite: unittest.TestSuite, *args: Any, **kwargs: Any) -> Any:
        if self._is_in_suite:
            return self._run_suite(suite, *args, **kwargs)
        self._control.begin_suite()
        self._is_in_suite = True
        try:
            return self._run_suite(suite, *args, **kwargs)
        finally:
            self._is_in_suite = False
            self._control.end_suite()

    def run_case(self, case: unittest.TestCase, result: Any = None) -> Any:
        if not self._is_in_suite:
            return self._run_case(case, result)
        name, counts = case.id(), [len(each) for each in _problems(result)]
        self._control.enter(name, "setup")
        with self._control.watching(name, case):
            returned = self._run_case(case, result)
        self._control.finish(name, _first_error(result, counts))
        return returned


_reporter: Optional[_Reporter] = None


def install() -> None:
    """Call this only under the simulator. Further calls do nothing."""
    global _reporter
    if _reporter is not None:
        return
    _reporter = reporter = _Reporter()
    setattr(unittest.TestSuite, "run",
            lambda suite, *args, **kwargs: reporter.run_suite(suite, *args, **kwargs))
    setattr(unittest.TestCase, "run", lambda case, result=None: reporter.run_case(case, result))
