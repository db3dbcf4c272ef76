"""Marks a test's failure as final, so that ci/test does not run the test once more.

A second run that passes would hide a rare loss of data. ci/lib/repeats.py looks for these marks in
a test's output. It also takes any failed comparison for equality as final, so a check that uses
assertEqual needs no mark. wrong_data in ci/lib/lib.sh does the same for shell scripts.
"""
import signal
import sys

CRASH_SIGNALS = (signal.SIGABRT, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGSEGV)


class Failure(AssertionError):
    """A node did not behave as expected."""


class WrongData(Failure):
    """A row or a result was lost, doubled or different."""

    def __init__(self, problem: str) -> None:
        super().__init__(f"WRONG DATA: {problem}")


def check_data(is_right: object, problem: str) -> None:
    if not is_right:
        raise WrongData(problem)


def has_crashed(exit_code: int) -> bool:
    """`exit_code` is negative for a signal, as the module subprocess gives it."""
    return -exit_code in CRASH_SIGNALS


def report_crash(program: str, exit_code: int) -> None:
    if has_crashed(exit_code):
        print(f"\nCRASH: {program} ended with {signal.Signals(-exit_code).name}", file=sys.stderr)
