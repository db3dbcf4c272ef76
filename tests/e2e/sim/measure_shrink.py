#!/usr/bin/env python3
"""Shrinks the saved seed of each injected bug, and checks the plans against the targets.

The targets are a median of at most 3 faults; at most 6 faults and 20 operations for 90 % of the
bugs; at most 60 s for each; and every plan passes without its bug. The time is the CPU time of all
processes, which is at least the real time on two idle cores.
"""
import argparse
import json
import resource
import shutil
import statistics
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from injected_bugs import CORPUS, saved_seeds, simulate  # noqa: E402


@dataclass
class Result:
    faults: int
    operations: int
    seconds: float
    passes_without_bug: bool


def cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def shrink(bug: str, seed: int, plan: Path, jobs: int) -> Result | None:
    began = cpu_seconds()
    run = simulate("--seed", seed, "--bug", bug, "--shrink", "--plan", plan, "--json",
                   "--jobs", jobs)
    seconds = cpu_seconds() - began
    if run.returncode != 1:
        print(f"{bug:30} seed {seed} was not shrunk: {run.stderr.strip()}", flush=True)
        return None
    output = json.loads(run.stdout)
    result = Result(output["plan"]["faults"], output["plan"]["operations"], seconds,
                    simulate("--replay", plan).returncode == 0)
    print(f"{bug:30} {seed:4} {result.faults:6} {result.operations:10} {seconds:7.1f}  "
          f"{output['failures'][0]['invariant']}"
          f"{'' if result.passes_without_bug else ' (FAILS WITHOUT THE BUG)'}", flush=True)
    return result


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bugs", nargs="*", help="default: all in tests/e2e/sim/bug_seeds.txt")
    parser.add_argument("--save", action="store_true", help="save the plans in tests/data/plans/")
    parser.add_argument("--jobs", type=int, default=2, help="worker processes (default 2)")
    arguments = parser.parse_args()
    seeds = saved_seeds(arguments.bugs)
    results = []
    print(f"{'bug':30} seed faults operations seconds  invariant")
    with tempfile.TemporaryDirectory() as scratch:
        for bug, seed in seeds.items():
            plan = Path(scratch, f"{bug}.plan")
            result = shrink(bug, seed, plan, arguments.jobs)
            if result is None:
                continue
            results.append(result)
            if arguments.save and result.passes_without_bug:
                CORPUS.mkdir(exist_ok=True)
                shutil.copy(plan, CORPUS)
    if not results:
        return 1
    median = statistics.median(each.faults for each in results)
    short = sum(each.faults <= 6 and each.operations <= 20 for each in results)
    times = [each.seconds for each in results]
    passing = sum(each.passes_without_bug for each in results)
    targets = [
        (median <= 3, f"median faults: {median:g}; median operations: "
                      f"{statistics.median(each.operations for each in results):g}"),
        (short >= 0.9 * len(seeds), f"at most 6 faults and 20 operations: {short} of {len(seeds)}"),
        (max(times) <= 60, f"CPU seconds: median {statistics.median(times):.1f}, "
                           f"longest {max(times):.1f}, total {sum(times):.0f}"),
        (passing == len(seeds), f"pass without their bug: {passing} of {len(seeds)}"),
    ]
    for is_met, text in targets:
        print(f"{'met' if is_met else 'MISSED':6} {text}")
    return 0 if all(is_met for is_met, _ in targets) else 1


if __name__ == "__main__":
    sys.exit(main())
