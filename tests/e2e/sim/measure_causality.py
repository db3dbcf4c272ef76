#!/usr/bin/env python3
"""Checks the window of --causality on the injected bugs that only clients notice.

A bug counts if its saved seed violates an invariant about responses, final tables or progress. The
moment at which it took effect is found without --causality: bisection gives the earliest time at
which --bug-until can switch the bug off so that the seed still fails in the same way. The target is
that the window contains this moment for 80 % of the bugs.
"""
import argparse
import json
import statistics
import sys
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from injected_bugs import saved_seeds, simulate  # noqa: E402

SEEN_BY_CLIENTS = {
    "no progress", "request never answered", "unexpected response", "not linearizable",
    "not strictly serializable", "history contradicts the committed log",
    "idempotency key conflict mishandled", "idempotent request executed twice",
    "acknowledged increments lost", "increments applied twice", "acknowledged row lost",
    "rejected write took effect", "row inserted twice", "queued write lost",
    "queued write applied twice", "queued writes out of order", "bank total changed",
    "response differs from log replay", "write result differs from plain SQLite",
    "query result differs from plain SQLite", "part of a transaction is visible",
    "invalid restore acknowledged", "restore outcome contradicts response",
}


def run(bug: str, seed: int, *flags: object) -> Any:
    return json.loads(simulate("--seed", seed, "--bug", bug, "--json", *flags).stdout)


def effect_time(bug: str, seed: int, failure: dict[str, Any]) -> float:
    """Returns the moment in seconds, at most 0.1 ms too late."""
    passes_us, fails_us = 0, int(failure["time_us"]) + 1
    while fails_us - passes_us > 100:
        middle = (passes_us + fails_us) // 2
        failures = run(bug, seed, "--bug-until", f"{middle / 1e6:.6f}")["failures"]
        if failures and failures[0]["invariant"] == failure["invariant"]:
            fails_us = middle
        else:
            passes_us = middle
    return fails_us / 1e6


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bugs", nargs="*", help="default: all in tests/e2e/sim/bug_seeds.txt")
    parser.add_argument("--jobs", type=int, default=2, help="worker processes (default 2)")
    arguments = parser.parse_args()
    hits, widths, lengths = 0, [], []
    print(f"{'bug':30} seed   likely   effect  certain violation")
    for bug, seed in saved_seeds(arguments.bugs).items():
        failures = run(bug, seed)["failures"]
        if not failures:
            print(f"{bug:30} seed {seed} no longer fails; run ci/teeth --record")
        if not failures or failures[0]["invariant"] not in SEEN_BY_CLIENTS:
            continue
        effect = effect_time(bug, seed, failures[0])
        curve = run(bug, seed, "--causality", "--jobs", arguments.jobs)["causality"]
        is_inside = curve["likely"] <= effect <= curve["certain"]
        hits += is_inside
        widths.append(curve["certain"] - curve["likely"])
        lengths.append(failures[0]["time_us"] / 1e6)
        print(f"{bug:30} {seed:4} {curve['likely']:8.3f} {effect:8.3f} {curve['certain']:8.3f} "
              f"{lengths[-1]:9.3f}  {'inside' if is_inside else 'OUTSIDE'}", flush=True)
    if not widths:
        sys.exit("none of these bugs is noticed only by clients")
    print(f"the window contains the effect for {hits} of {len(widths)} bugs; its median width is "
          f"{statistics.median(widths):.3f} s, "
          f"in runs of a median {statistics.median(lengths):.1f} s")
    return 0 if hits >= 0.8 * len(widths) else 1


if __name__ == "__main__":
    sys.exit(main())
