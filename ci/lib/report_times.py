#!/usr/bin/env python3
"""Prints where the time of ci/test went.

Usage: report_times.py FILE SECONDS, where SECONDS is the duration of the whole run. A line of FILE
has four fields, separated by tabs: the step; the test, or nothing for the step itself; the real,
user and system time; and the exit code. The exit code is 1 if a step has failed.
"""
import sys
from dataclasses import dataclass
from pathlib import Path


@dataclass
class Timing:
    step: str
    test: str
    real: float
    cpu: float
    failed: bool = False


def parse(line: str) -> Timing:
    step, test, times, code = line.split("\t")
    real, user, system = map(float, times.replace(",", ".").split())
    return Timing(step, test, real, user + system, code != "0")


def main() -> int:
    timings = [parse(line) for line in Path(sys.argv[1]).read_text().splitlines()]
    steps = [timing for timing in timings if not timing.test]

    def show(depth: int, name: str, parts: list[Timing]) -> None:
        real, cpu = sum(part.real for part in parts), sum(part.cpu for part in parts)
        result = ": FAILED" if any(part.failed for part in parts) else ""
        print(f"{real:6.0f} {cpu:6.0f}  {'  ' * depth}{name}{result}")

    print("\n== times in seconds. Steps overlap, and so do tests. A step's CPU time includes its "
          "unit tests.\n  real    CPU")
    for step in steps:
        show(0, step.step, [step])
        tests = [timing for timing in timings if timing.test and timing.step == step.step]
        for section in sorted({test.test.split(".")[0] for test in tests}):
            members = [test for test in tests if test.test.startswith(f"{section}.")]
            show(1, f"section {section}", members)
            for test in sorted(members, key=lambda test: -test.cpu):
                show(2, test.test, [test])
    print(f"{int(sys.argv[2]):6d} {sum(step.cpu for step in steps):6.0f}  in all")
    return 1 if any(step.failed for step in steps) else 0


if __name__ == "__main__":
    sys.exit(main())
