#!/usr/bin/env python3
"""Checks that `ci/test --ci` or `ci/test --release` runs every test script.

Usage: check_tiers.py BUILD_FOLDER

A test script is an executable below tests/, or any file with a test's name. CTest must run it in a
section of a tier, or ci/lint/indirect_tests.txt must say what runs it. Prints one line for each
violation. The exit code is 1 if there is one.
"""
import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from fnmatch import fnmatch
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
INDIRECT_LIST = "ci/lint/indirect_tests.txt"
TEST_NAME = re.compile(r"(.*_test(\.(py|sh|rb|php|pl|js|ts))?|test_.*\.py)")
NOT_A_TEST = "-"


def test_scripts(root: Path) -> set[str]:
    """Skips hidden folders, the tests' data, and what a build leaves in the clients' folders."""
    found = set()
    for top in ("chaos", "ci", "clients", "fuzz", "jepsen", "sim", "src", "tests"):
        for folder, folders, files in os.walk(root / top):
            folders[:] = [name for name in folders if not name.startswith(".")
                          and name not in ("build", "corpus", "data", "node_modules")]
            for file in (Path(folder, name) for name in files):
                is_program = top == "tests" and os.access(file, os.X_OK)
                if not file.is_symlink() and (is_program or TEST_NAME.fullmatch(file.name)):
                    found.add(str(file.relative_to(root)))
    return found


def registered_tests(build: str) -> dict[str, list[str]]:
    """Returns the words of each CTest test's command, with paths relative to the checkout."""
    listing = subprocess.check_output(["ctest", "--test-dir", build, "-C", "ci", "-R", r"^ci\.",
                                       "--show-only=json-v1"])
    return {test["name"]: [os.path.relpath(os.path.realpath(word), ROOT)
                           for word in test["command"] if os.path.isabs(word)]
            for test in json.loads(listing)["tests"]}


def read_indirect(root: Path) -> list[list[str]]:
    lines = (root / INDIRECT_LIST).read_text().splitlines()
    return [line.split(maxsplit=2) for line in lines if line and not line.startswith("#")]


def violations(root: Path, tests: dict[str, list[str]], sections: list[str]) -> Iterator[str]:
    scripts, running = test_scripts(root), {"ci/test", "ci/portability"}
    for name, words in tests.items():
        if name.split(".")[1] in sections:
            running.update(words)
        else:
            yield f"{name}: its section belongs to no tier. Add the section to ci/test."
    tools = set()
    for pattern, caller, text in read_indirect(root):
        matched = {script for script in scripts if fnmatch(script, pattern)}
        if not matched:
            yield f"{INDIRECT_LIST}: no script matches {pattern}. Correct or remove the line."
        if caller == NOT_A_TEST:
            tools |= matched
        elif caller not in running:
            yield f"{INDIRECT_LIST}: {pattern} relies on {caller}, which no tier runs."
        elif not re.search(f"^[^#\n]*{re.escape(text)}", (root / caller).read_text(), re.MULTILINE):
            yield f"{INDIRECT_LIST}: {caller} no longer has '{text}', so it may not run {pattern}."
        else:
            running |= matched
    for script in sorted(scripts - running - tools):
        yield (f"{script}: no tier runs this script. Name it tests/e2e/SUBJECT/NAME_test, "
               f"register it in tests/process_tests.cmake, or list it in {INDIRECT_LIST}.")
    programs = (root / "tests/CMakeLists.txt").read_text()
    for folder in sorted({file.relative_to(root).parts[1]
                          for file in root.glob("tests/*/**/*_test.cc")}):
        if f"lockstep_tests({folder} " not in programs:
            yield f"tests/{folder}: no program has its unit tests. Add it to tests/CMakeLists.txt."


def main() -> int:
    if len(sys.argv) != 2 or not Path(sys.argv[1]).is_dir():
        sys.exit(__doc__)
    sections = subprocess.check_output([ROOT / "ci/test", "--all", "quick", "--list"], text=True)
    found = list(violations(ROOT, registered_tests(sys.argv[1]), sections.split()))
    print("\n".join(found) if found else "check_tiers: every test script belongs to a tier")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
