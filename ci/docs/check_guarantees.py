#!/usr/bin/env python3
"""Checks the table of guarantees against the manual, the simulator and the tests.

A row must link to the manual. It must name an invariant of the simulator with an injected bug, or
a test, and all that it names must exist. Each page of the guide and of the operations manual needs
a row. With --pairs, the script prints each injected bug of the table with each invariant that may
report it; ci/teeth requires a seed that shows such a pair.
"""
import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests/support"))
from injected_bugs import ROOT, read_bugs  # noqa: E402

PAGE = Path("sim/guarantees.md")
RULES = "sim/**/invariants.inc"
MANUAL = ["docs/guide", "docs/operations"]
# This page only explains messages, and promises nothing of its own.
WITHOUT_GUARANTEES = {"docs/operations/troubleshooting.md"}


@dataclass
class Row:
    line: int
    pages: list[Path]
    invariants: list[str]
    bugs: list[str]
    tests: list[str]


def read_rows(root: Path) -> Iterator[Row]:
    for number, line in enumerate((root / PAGE).read_text().splitlines(), 1):
        if not line.startswith("|") or line.startswith(("| Guarantee |", "|---")):
            continue
        cells = [cell.strip() for cell in line.strip("|").split("|")] + [""] * 3
        links = re.findall(r"\]\(([^)#]+)", cells[0])
        yield Row(number, [(root / PAGE.parent / link).resolve() for link in links],
                  [name.strip() for name in cells[1].split(";") if name.strip()],
                  re.findall(r"`([^`]+)`", cells[2]), re.findall(r"`([^`]+)`", cells[3]))


def row_problems(root: Path, row: Row, rules: set[str], tests: dict[str, str]) -> Iterator[str]:
    if not row.pages:
        yield "the guarantee does not link to the page that makes it"
    if not row.invariants and not row.tests:
        yield "the guarantee names neither an invariant nor a test"
    if row.invariants and not row.bugs:
        yield "the invariant needs an injected bug that it finds"
    yield from (f"{RULES} has no invariant '{name}'" for name in row.invariants
                if name not in rules)
    yield from (f"the test {test} does not exist" for test in row.tests
                if not (root / test).is_file())
    for bug in row.bugs:
        if bug not in tests:
            yield f"src/base/bug_table/ has no injected bug {bug}"
        elif not tests[bug] and not row.invariants:
            yield f"a seed finds {bug}, so the row must name the invariant"
        elif tests[bug] and tests[bug] not in row.tests:
            yield f"only {tests[bug]} finds {bug}, so the row must name that test"


def problems(root: Path) -> Iterator[str]:
    table = "".join(file.read_text() for file in root.glob(RULES))
    rules = set(re.findall(r'^\{"([^"]+)",', table, re.M))
    tests = {name: bug.test for name, bug in read_bugs().items()}
    rows = list(read_rows(root))
    for row in rows:
        yield from (f"{PAGE}:{row.line}: {problem}"
                    for problem in row_problems(root, row, rules, tests))
    linked = {page for row in rows for page in row.pages}
    for page in sorted(page for folder in MANUAL for page in (root / folder).glob("*.md")):
        name = str(page.relative_to(root))
        if page.resolve() not in linked and name not in WITHOUT_GUARANTEES:
            yield f"{PAGE}: no row links to {name}. Add the guarantees of that page."


def main() -> int:
    if sys.argv[1:] == ["--pairs"]:
        for row in read_rows(ROOT):
            for bug in row.bugs:
                for invariant in row.invariants:
                    print(bug, invariant)
        return 0
    if sys.argv[1:]:
        print(__doc__)
        return 0 if sys.argv[1] in ("-h", "--help") else 2
    found = list(problems(ROOT))
    print("\n".join(found) if found else "check_guarantees: each guarantee has an oracle or a test")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
