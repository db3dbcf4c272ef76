#!/usr/bin/env python3
"""Measures `lockstep-sim test`: how it finds and replays the gallery's bugs, and a seed's time.

The time is that of three workers with 100 requests in all, beside the same program and a real node.
"""
import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from gallery import FOUND_WITHIN_SEEDS, GALLERY, PROGRAMS, PYTHON, find_bug, replays, sweep
from simulated import ROOT

WORKERS = f"""
import sys
sys.path.insert(0, {str(GALLERY)!r})
from db import execute, run_workers, value
def work(worker):
    for _ in range(16):
        execute(["UPDATE t SET n = ? WHERE k = ?", value("SELECT n FROM t WHERE k = ?", worker) + 1,
                 worker])
execute("DROP TABLE IF EXISTS t", "CREATE TABLE t (k, n)",
        "INSERT INTO t VALUES (1, 0), (2, 0), (3, 0)")
run_workers(3, work)
assert [value("SELECT n FROM t WHERE k = ?", k) for k in (1, 2, 3)] == [16] * 3
"""


def measure_gallery(sim: Path, only: list[str], replay_count: int, seeds: int) -> None:
    for program in PROGRAMS:
        if only and program.source not in only:
            continue
        with tempfile.TemporaryDirectory() as scratch:
            command = program.command(Path(scratch))
            failure = find_bug(sim, program, command)
            found = f"found by seed {failure['seed']}" if failure else "NOT found"
            replayed = sum(replays(sim, failure) for _ in range(replay_count)) if failure else 0
            fixed = sweep(sim, "--seeds", f"1..{seeds}", *program.flags, "--", *command, "--fixed")
        print(f"{program.source}: {found} (target: {FOUND_WITHIN_SEEDS}); replayed in {replayed} "
              f"of {replay_count} runs (target: 95%); its correction passes "
              f"{seeds - fixed['seeds_failed']} of {seeds} seeds (target: all)", flush=True)
        for each in fixed["failures"][:1]:
            print(each["report"], flush=True)


def seconds_of(command: list[str], url: str = "") -> float:
    start = time.monotonic()
    subprocess.run(command, env={**os.environ, "LOCKSTEP_URL": url}, check=True,
                   stdout=subprocess.DEVNULL)
    return time.monotonic() - start


def measure_time(sim: Path, url: str, rounds: int) -> None:
    command = [*PYTHON, "-c", WORKERS]
    real, simulated = [], []
    for seed in range(1, rounds + 1):
        real.append(seconds_of(command, url))
        simulated.append(seconds_of([str(sim), "test", "--seed", str(seed), "--", *command]))
    ours, theirs = statistics.median(simulated), statistics.median(real)
    print(f"three workers and 100 requests: {ours * 1000:.0f} ms for a seed, {theirs * 1000:.0f} "
          f"ms against a real node, {ours / theirs:.1f} x (target: at most 3 x)")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", type=Path, default=ROOT / "build/release/bin/lockstep-sim")
    parser.add_argument("--url", help="measure only the time, beside the real node at this URL, "
                                      "whose table t is replaced")
    parser.add_argument("--rounds", type=int, default=21, help="of which the time is the median")
    parser.add_argument("--replays", type=int, default=20)
    parser.add_argument("--seeds", type=int, default=500, help="for each correction")
    parser.add_argument("only", nargs="*", metavar="SOURCE", help="default: the whole gallery")
    options = parser.parse_args()
    if unknown := set(options.only) - {program.source for program in PROGRAMS}:
        sys.exit(f"not in the gallery: {', '.join(sorted(unknown))}")
    if options.url:
        measure_time(options.program, options.url, options.rounds)
    else:
        measure_gallery(options.program, options.only, options.replays, options.seeds)


if __name__ == "__main__":
    main()
