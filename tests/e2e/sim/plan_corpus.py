#!/usr/bin/env python3
"""Replays the regression corpus, tests/data/plans/, or refreshes it.

Every plan must pass without an injected bug, with its own noise seed and with the next few. A plan
that names an injected bug is also replayed with that bug. If it then no longer violates its
invariant, it is reported as stale. Any change of the code may shift a run, so the check fails only
if more than a tenth of these plans are stale.
"""
import argparse
import json
import re
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from injected_bugs import CORPUS, saved_seeds, simulate  # noqa: E402

CHECKED_NOISES = 4
SEARCHED_NOISES = 100


def header(plan: Path, keyword: str) -> str:
    found = re.search(rf"^{keyword}[ \t]+([^#\n]*)", plan.read_text(encoding="utf-8-sig"), re.M)
    return found[1].strip() if found else ""


def with_other_noise(plan: Path, offset: int, scratch: Path) -> Path:
    if offset == 0:
        return plan
    noise = int(header(plan, "noise") or 1) + offset
    text = re.sub(r"^noise\b.*\n?", "", plan.read_text(encoding="utf-8-sig"), flags=re.M)
    copy = scratch / plan.name
    copy.write_text(f"{text}\nnoise {noise}\n")
    return copy


def exposes_bug(plan: Path) -> bool:
    run = simulate("--replay", plan, "--bug", header(plan, "bug"), "--json")
    if run.returncode not in (0, 1):
        sys.exit(f"{plan.name}: {run.stderr.strip()}")
    failures = json.loads(run.stdout)["failures"]
    return any(each["invariant"] == header(plan, "violates") for each in failures)


def passes(plan: Path, scratch: Path) -> bool:
    for offset in range(CHECKED_NOISES):
        variant = with_other_noise(plan, offset, scratch)
        run = simulate("--replay", variant)
        if run.returncode != 0:
            print(f"{plan} FAILED with noise {header(variant, 'noise') or 1}:")
            print(run.stdout + run.stderr)
            return False
    return True


def check(plans: list[Path], scratch: Path) -> bool:
    if not plans:
        sys.exit(f"{CORPUS} has no plans")
    passing = [plan for plan in plans if passes(plan, scratch)]
    with_bug = [plan for plan in passing if header(plan, "bug")]
    stale = [plan.stem for plan in with_bug if not exposes_bug(plan)]
    print(f"{len(passing)} of {len(plans)} plans pass; "
          f"{len(with_bug) - len(stale)} of {len(with_bug)} still expose their injected bug")
    if stale:
        print("to renew the stale plans, run tests/e2e/sim/plan_corpus.py --refresh", *stale)
    is_fresh = len(stale) * 10 <= len(with_bug)
    if not is_fresh:
        print(f"FAILED: {len(stale)} of {len(with_bug)} plans are stale; at most a tenth may be")
    return is_fresh and len(passing) == len(plans)


def shrink_into(plan: Path, bug: str, scratch: Path, *start: object) -> bool:
    """Replaces the plan only if the shrinker finishes."""
    shrunk = scratch / "shrunk.plan"
    run = simulate(*start, "--bug", bug, "--shrink", "--plan", shrunk)
    if run.returncode != 1:
        cause = run.stderr.strip() or "the seed passes; run ci/teeth --record"
        print(f"{bug}: not shrunk: {cause}")
        return False
    plan.write_text(shrunk.read_text())
    print(f"{bug}: wrote {plan}", flush=True)
    return True


def refresh(bug: str, seed: int, scratch: Path) -> bool:
    plan = CORPUS / f"{bug}.plan"
    # Other noise usually revives a plan, which is much cheaper than shrinking a seed.
    for offset in range(SEARCHED_NOISES if plan.exists() else 0):
        variant = with_other_noise(plan, offset, scratch)
        if exposes_bug(variant):
            start = ["--replay", variant, "--shrink-limit", 1]
            return offset == 0 or shrink_into(plan, bug, scratch, *start)
    return shrink_into(plan, bug, scratch, "--seed", seed)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--refresh", nargs="*", metavar="BUG",
                        help="write the missing and stale plans of these bugs (default: all)")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        if arguments.refresh is None:
            return 0 if check(sorted(CORPUS.glob("*.plan")), Path(scratch)) else 1
        seeds = saved_seeds(arguments.refresh)
        done = [refresh(bug, seed, Path(scratch)) for bug, seed in seeds.items()]
        return 0 if all(done) else 1


if __name__ == "__main__":
    sys.exit(main())
