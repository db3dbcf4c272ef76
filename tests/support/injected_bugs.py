"""Reads the table of injected bugs and their saved seeds, and runs lockstep-sim on them.

As a program, it prints the bugs that a seed must find.
"""
import os
import re
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
PROGRAM = Path(os.environ.get("LOCKSTEP_SIM", ROOT / "build/release/bin/lockstep-sim"))
CORPUS = ROOT / "tests/data/plans"
SEEDS = "tests/e2e/sim/bug_seeds.txt"
ROW = re.compile(r'^\{"(\w+)",\s*"([^"]+)"(?:,\s*"([^"]+)")?\},$', re.M)


class InjectedBug(NamedTuple):
    story: str
    test: str  # Empty if a seed must find the bug.


class Finding(NamedTuple):
    seed: int
    invariant: str


def read_bugs() -> dict[str, InjectedBug]:
    parts = sorted((ROOT / "src/base/bug_table").glob("*.inc"))
    return {name: InjectedBug(story, test)
            for part in parts for name, story, test in ROW.findall(part.read_text())}


def read_findings() -> dict[str, Finding]:
    lines = re.findall(r"^(\w+) (\d+) (.+)$", (ROOT / SEEDS).read_text(), re.M)
    return {bug: Finding(int(seed), invariant) for bug, seed, invariant in lines}


def simulate(*arguments: object) -> subprocess.CompletedProcess[str]:
    if not PROGRAM.exists():
        sys.exit(f"{PROGRAM} is missing; run ci/build")
    return subprocess.run([str(PROGRAM), *map(str, arguments)], capture_output=True, text=True)


def saved_seeds(bugs: list[str]) -> dict[str, int]:
    """Returns the seed that exposes each of these bugs, or each bug that has one."""
    seeds = {bug: finding.seed for bug, finding in read_findings().items()}
    for bug in bugs:
        if bug not in seeds:
            sys.exit(f"{SEEDS} has no seed for {bug}; run ci/teeth --record {bug}")
    return {bug: seeds[bug] for bug in bugs} or seeds


if __name__ == "__main__":
    print(*(name for name, bug in read_bugs().items() if not bug.test), sep="\n")
