"""What the scripts that measure lockstep-sim on its injected bugs have in common."""
import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PROGRAM = Path(os.environ.get("LOCKSTEP_SIM", ROOT / "build/release/bin/lockstep-sim"))
CORPUS = ROOT / "tests/data/plans"


def simulate(*arguments: object) -> subprocess.CompletedProcess[str]:
    if not PROGRAM.exists():
        sys.exit(f"{PROGRAM} is missing; run ci/build")
    return subprocess.run([str(PROGRAM), *map(str, arguments)], capture_output=True, text=True)


def saved_seeds(bugs: list[str]) -> dict[str, int]:
    """Returns the seed that exposes each of these bugs, or each bug that has one."""
    lines = (ROOT / "ci/sim/bug_seeds.txt").read_text().splitlines()
    finders = [line.split() for line in lines if line and line[0] != "#"]
    seeds = {bug: int(finder) for bug, finder in finders if finder.isdigit()}
    for bug in bugs:
        if bug not in seeds:
            sys.exit(f"ci/sim/bug_seeds.txt has no seed for {bug}; run ci/teeth --record {bug}")
    return {bug: seeds[bug] for bug in bugs} or seeds
