"""Ends a test whose machine lacks something. With CI=true that is a failure.

As a program, it prints what is wrong with this machine's Go, for require_go in lib.sh.
"""
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import NoReturn

# CTest reports a test with this exit code as skipped (ci/tests.cmake).
SKIPPED = 77
# The tests' Go modules and their dependencies need at most this version.
TESTS_GO_MOD = Path(__file__).resolve().parents[1] / "e2e/transactions/go/go.mod"


def skip(reason: str) -> NoReturn:
    if os.environ.get("CI") == "true":
        sys.exit(f"FAILED: {reason}. With CI=true, a test may not be skipped.")
    print(f"SKIPPED: {reason}")
    sys.exit(SKIPPED if "LOCKSTEP_IN_CTEST" in os.environ else 0)


def require_browser() -> None:
    if not shutil.which("chromium"):
        skip("Chromium is not installed; run ci/setup browser")


def version_in(text: str) -> tuple[int, ...]:
    found = re.search(r"\bgo ?(\d+(?:\.\d+)+)", text)
    return tuple(map(int, found[1].split("."))) if found else ()


def go_problem() -> str:
    """Says why this machine's Go cannot build the tests, or returns an empty string."""
    needed = version_in(TESTS_GO_MOD.read_text())
    wanted = f"this test needs Go {'.'.join(map(str, needed))} or later on the PATH"
    if not shutil.which("go"):
        return f"{wanted}, and Go is not installed"
    output = subprocess.run(["go", "version"], capture_output=True, text=True).stdout
    if version_in(output) < needed:
        return f"{wanted}, and found Go {'.'.join(map(str, version_in(output)))}"
    return ""


def require_go() -> None:
    if problem := go_problem():
        skip(problem)


if __name__ == "__main__":
    print(go_problem())
