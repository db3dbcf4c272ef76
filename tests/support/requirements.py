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

# No other Go module of the tests needs a newer Go than this one.
TESTS_GO_MOD = Path(__file__).resolve().parents[1] / "deploy/manifests/go.mod"


def report_skip(reason: str) -> None:
    if os.environ.get("CI") == "true":
        sys.exit(f"FAILED: {reason}. With CI=true, a test may not be skipped.")
    print(f"SKIPPED: {reason}", flush=True)


def skip(reason: str) -> NoReturn:
    report_skip(reason)
    sys.exit(0)


def require_browser() -> None:
    if not shutil.which("chromium"):
        skip("Chromium is not installed; run ci/setup browser")


def require_packages(group: str, *packages: str) -> None:
    """Needs these Debian packages, or by default all of that group of ci/setup."""
    setup = Path(__file__).resolve().parents[2] / "ci/setup"
    wanted = packages or subprocess.check_output([setup, "--list", group], text=True).split()
    query = ["dpkg-query", "-W", "-f=${db:Status-Status} ${Package}\n"]
    found = subprocess.check_output(query, text=True).splitlines() if shutil.which(query[0]) else []
    if missing := [package for package in wanted if f"installed {package}" not in found]:
        skip(f"these packages are not installed: {' '.join(missing)}; run ci/setup {group}")


def version_in(text: str) -> tuple[int, ...]:
    found = re.search(r"\bgo ?(\d+(?:\.\d+)+)", text)
    return tuple(map(int, found[1].split("."))) if found else ()


def go_problem() -> str:
    """Says why this machine's Go cannot build the tests, or returns an empty string."""
    needed = version_in(TESTS_GO_MOD.read_text())
    wanted = f"Go {'.'.join(map(str, needed))} or later must be on the PATH"
    if not shutil.which("go"):
        return f"{wanted}, but Go is not installed"
    output = subprocess.run(["go", "version"], capture_output=True, text=True).stdout
    if version_in(output) < needed:
        return f"{wanted}, but it has Go {'.'.join(map(str, version_in(output)))}"
    return ""


def require_go() -> None:
    if problem := go_problem():
        skip(problem)


def lacks_go(part: str) -> bool:
    """For a test of which only `part` needs Go. If that part must be skipped, this says so."""
    if problem := go_problem():
        report_skip(f"{part}: {problem}")
    return bool(problem)


if __name__ == "__main__":
    print(go_problem())
