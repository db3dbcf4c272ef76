#!/usr/bin/env python3
"""Kills clusters of an earlier release under write load, and opens their data with this build.

Each cluster must then have every acknowledged row and equal replicas, at once or after the
migration step. Build the earlier release from its commit.
"""
import argparse
import itertools
import random
import sys
import tempfile
import threading
import time
from pathlib import Path

sys.dont_write_bytecode = True
from check_data import run_migration_step  # noqa: E402
from support import NeedsMigrationStep, request, rows, running  # noqa: E402
from harness import ROOT, Failure, free_address  # noqa: E402
from verdicts import WrongData  # noqa: E402

WRITERS = 8


def cluster_flags(size):
    rafts = [free_address() for _ in range(size)]
    return {f"n{number}": ["-http-addr", free_address(), "-raft-addr", raft,
                           *(["-join", rafts[0]] if number > 0 else [])]
            for number, raft in enumerate(rafts)}


def write_until_killed(node, ids, acknowledged):
    while True:
        row = next(ids)
        body = [["INSERT INTO t VALUES(?, hex(randomblob(40)))", row], "UPDATE total SET n = n + 1"]
        status, response = request(node, "POST", "/db/execute?transaction", body)
        if status == 0:
            return
        if status == 200 and "error" not in str(response):
            acknowledged.add(row)


def kill_under_load(previous, scratch, flags, seconds):
    """Returns the ids of the acknowledged rows."""
    acknowledged = set()
    with running(previous, scratch, flags) as nodes:
        nodes[0].execute("CREATE TABLE t(id INTEGER PRIMARY KEY, v UNIQUE)",
                         "CREATE TABLE total AS SELECT 0 AS n")
        ids = itertools.count(1)
        writers = [threading.Thread(target=write_until_killed,
                                    args=(nodes[number % len(nodes)], ids, acknowledged))
                   for number in range(WRITERS)]
        for writer in writers:
            writer.start()
        time.sleep(seconds)
    for writer in writers:
        writer.join()
    if not acknowledged:
        raise Failure("the earlier release acknowledged no write")
    return acknowledged


def verify(binaries, scratch, flags, acknowledged):
    with running(binaries, scratch, flags) as nodes:
        first = rows(nodes[0], "SELECT * FROM t", "linearizable")
        if lost := acknowledged - {row[0] for row in first}:
            raise WrongData(f"{len(lost)} acknowledged rows are lost")
        for node in nodes:
            if rows(node, "SELECT * FROM t", "none") != first:
                raise WrongData(f"{node.name} has other rows than {nodes[0].name}")
            if rows(node, "SELECT n FROM total", "none") != [[len(first)]]:
                raise WrongData(f"{node.name} has a part of a transaction")


def check(binaries, previous, size, seconds):
    flags = cluster_flags(size)
    with tempfile.TemporaryDirectory(prefix="lockstep-killed.") as name:
        scratch = Path(name)
        acknowledged = kill_under_load(previous, scratch, flags, seconds)
        try:
            verify(binaries, scratch, flags, acknowledged)
            return f"whole, with {len(acknowledged)} acknowledged rows"
        except NeedsMigrationStep:
            run_migration_step(previous, scratch, flags)
        verify(binaries, scratch, flags, acknowledged)
        return f"whole after the migration step, with {len(acknowledged)} acknowledged rows"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=ROOT / "build/release/bin")
    parser.add_argument("--rounds", type=int, default=4)
    parser.add_argument("previous", type=Path, help="the folder with the earlier lockstepd")
    options = parser.parse_args()
    for number in range(options.rounds):
        size = 1 if number % 2 == 0 else 3
        try:
            text = check(options.bin.resolve(), options.previous.resolve(), size,
                         random.Random(number).uniform(0.3, 3))
        except Failure as failure:
            print(f"round {number}, {size} nodes: FAILED: {failure}")
            return 1
        print(f"round {number}, {size} nodes: {text}", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
