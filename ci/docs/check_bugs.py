#!/usr/bin/env python3
"""Checks that ci/sim/bug_seeds.txt and the table in the manual list each injected bug alike.

A bug that has no seed must name a test that mentions it, and the page must name the same test.
"""
import re
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SEEDS = "ci/sim/bug_seeds.txt"
PAGE = "docs/reference/injected-bugs.md"


def problems() -> Iterator[str]:
    bugs = re.findall(r"^ +BUG_ROW\(\s*(\w+)", (ROOT / "src/base/bugs.cc").read_text(), re.M)
    finders = dict(re.findall(r"^(\w+) (\S+)$", (ROOT / SEEDS).read_text(), re.M))
    rows = re.findall(r"^\| (`[^|]*)\| ([^|]*) \|$", (ROOT / PAGE).read_text(), re.M)
    on_page = {bug: finder for names, finder in rows for bug in re.findall(r"`(\w+)`", names)}
    for file, listed in ((SEEDS, finders), (PAGE, on_page)):
        yield from (f"{file}: the injected bug {bug} is missing" for bug in bugs
                    if bug not in listed)
        yield from (f"{file}: no injected bug is named {bug}" for bug in listed if bug not in bugs)
    for bug in sorted(finders.keys() & on_page.keys()):
        finder = finders[bug]
        if finder.isdigit():
            if on_page[bug].startswith("Test "):
                yield f"{PAGE}: {bug} names a test, but {SEEDS} has a seed for it"
        elif on_page[bug] != f"Test `{finder}`":
            yield f"{PAGE}: the row of {bug} must say: Test `{finder}`"
        elif not (ROOT / finder).is_file() or bug not in (ROOT / finder).read_text():
            yield f"{SEEDS}: {finder} does not exist, or does not mention {bug}"


def main() -> int:
    found = list(problems())
    print("\n".join(found) if found else "check_bugs: each injected bug has a seed or a test")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
