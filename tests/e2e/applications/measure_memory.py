#!/usr/bin/env python3
"""Prints the resident memory of `lockstep-sim serve` during hours of virtual time.

One client sends writes and reads without a pause, to a table of constant size, under the seed's
faults and with an invariant. See docs/testing/applications.md.
"""
import argparse
import time
from pathlib import Path

from simulated import SIM, Server, call

SAMPLES = 12


def resident_mib(pid: int) -> int:
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("VmRSS:")) >> 10


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minutes", type=int, default=120)
    parser.add_argument("--faults", default="all")
    parser.add_argument("--program", type=Path, default=SIM)
    options = parser.parse_args()
    with Server("--faults", options.faults, "--invariant", "SELECT k FROM t WHERE k >= 100",
                program=options.program) as server:
        nodes = list(server.nodes.values())
        while call(nodes[0], "/db/execute",
                   ["CREATE TABLE IF NOT EXISTS t (k INTEGER PRIMARY KEY, v)"])[0] != 200:
            pass
        print("virtual minutes  real seconds  requests  commits  faults  resident MiB")
        started = time.monotonic()
        for sample in range(1, SAMPLES + 1):
            until_us = options.minutes * 60e6 * sample / SAMPLES
            while (status := server.status())["time_us"] < until_us:
                for key in range(100):
                    node = nodes[key % len(nodes)]
                    call(node, "/db/execute", [["REPLACE INTO t VALUES (?, randomblob(100))", key]])
                    call(node, "/db/query?level=linearizable",
                         [["SELECT v FROM t WHERE k = ?", key]])
            print(f"{status['time_us'] / 60e6:15.0f}{time.monotonic() - started:14.0f}"
                  f"{status['requests']:10}{status['commit_index']:9}{status['faults']:8}"
                  f"{resident_mib(server.process.pid):14}", flush=True)


if __name__ == "__main__":
    main()
