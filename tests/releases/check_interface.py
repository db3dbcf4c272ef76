#!/usr/bin/env python3
"""Checks that the programs still offer the public interface of every earlier release.

Each line of RELEASE/surface/*.txt names a flag, route, JSON key, metric, error code, exit code or
script that must still exist. The exit code is 1 if one is missing.
"""
import argparse
import os
import sys
import tempfile
from collections import defaultdict
from pathlib import Path

sys.dont_write_bytecode = True
from observe_commands import (  # noqa: E402
    observe_commands, observe_configurations, observe_simulator_control)
from observe_features import observe_features  # noqa: E402
from observe_http import observe_http  # noqa: E402
from support import RELEASES, running  # noqa: E402
from harness import BIN, ROOT, Failure  # noqa: E402


def observe(binaries):
    """Returns the interface of the programs in `binaries`: a set of lines for each list name."""
    lists = defaultdict(set)
    lists["scripts"] = {f"ci/{path.name}" for path in (ROOT / "ci").iterdir()
                        if path.is_file() and os.access(path, os.X_OK)}
    with tempfile.TemporaryDirectory(prefix="lockstep-interface.") as name:
        scratch = Path(name)
        observe_configurations(binaries, scratch, lists)
        observe_features(binaries, scratch, lists)
        flags = ["-node-id", "1", "-raft-snap-int", "1h"]
        with running(binaries, scratch, {"node": flags}) as (node,):
            observe_http(node, scratch, lists)
            observe_commands(node, scratch, lists)
            lists["exit-codes"].add(f"{node.stop()} lockstepd, on SIGTERM")
    observe_simulator_control(binaries, lists)
    return lists


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=BIN)
    parser.add_argument("--releases", type=Path, default=RELEASES)
    options = parser.parse_args()
    wanted = [(path, line) for path in sorted(options.releases.glob("*/surface/*.txt"))
              for line in path.read_text().splitlines()]
    if not wanted:
        parser.error(f"{options.releases} holds no list of an interface")
    try:
        found = observe(options.bin.resolve())
    except Failure as failure:
        print(f"FAILED: {failure}")
        return 1
    missing = [(path, line) for path, line in wanted if line not in found[path.stem]]
    for path, line in missing:
        print(f"MISSING {path.relative_to(options.releases)}: {line}")
    print(f"{len(wanted) - len(missing)} of {len(wanted)} items of the interface still exist")
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main())
