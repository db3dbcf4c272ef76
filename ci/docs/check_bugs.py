#!/usr/bin/env python3
"""Checks that the code uses exactly the injected bugs of src/base/bug_table/.

Each bug must also have a seed in tests/e2e/sim/bug_seeds.txt, or name a test that mentions it.
"""
import re
import sys
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests/support"))
from injected_bugs import ROOT, SEEDS, InjectedBug, read_bugs, read_findings  # noqa: E402


def names_in(folders: list[str], pattern: str) -> set[str]:
    return {name for folder in folders for path in (ROOT / folder).rglob("*")
            if path.suffix in (".cc", ".h") and path.name != "bugs.h"
            for name in re.findall(pattern, path.read_text())}


def problems(bugs: dict[str, InjectedBug]) -> Iterator[str]:
    findings = read_findings()
    injected = names_in(["src", "sim"], r"LOCKSTEP_BUG\(\s*(\w+)\)")
    for name in sorted((injected | names_in(["tests"], r'bug_named\(\s*"(\w+)"')) - bugs.keys()):
        yield f"the code uses the injected bug {name}; add a row to src/base/bug_table/"
    for name in sorted(findings.keys() - bugs.keys()):
        yield f"{SEEDS}: no injected bug is named {name}; run ci/teeth --record"
    for name, bug in bugs.items():
        if name not in injected:
            yield f"no code has LOCKSTEP_BUG({name}); remove its row from src/base/bug_table/"
        if not bug.test and name not in findings:
            yield f"{SEEDS} has no seed for {name}; run ci/teeth --record {name}"
        elif bug.test and not ((ROOT / bug.test).is_file()
                               and name in (ROOT / bug.test).read_text()):
            yield f"{bug.test} does not exist, or does not mention {name}"


def main() -> int:
    bugs = read_bugs()
    if found := list(problems(bugs)):
        sys.exit("\n".join(found))
    print(f"check_bugs: each of the {len(bugs)} injected bugs has a seed or a test")
    return 0


if __name__ == "__main__":
    sys.exit(main())
