#!/usr/bin/env python3
"""Checks that the programs still offer the public interface of every earlier release.

Each line of a list in RELEASE/surface/ names a flag, route, header, JSON key, metric, error or exit
code, script, SQL function, form of a value or part of a client's API that must still exist. The
exit code is 1 if one is missing. A list that needs a missing tool or a newer SQLite is skipped,
which with CI=true is a failure.
"""
import argparse
import os
import sys
import tempfile
from collections import defaultdict
from pathlib import Path

sys.dont_write_bytecode = True
from observe_clients import missing_tools, observe_clients  # noqa: E402
from observe_commands import (  # noqa: E402
    observe_commands, observe_configurations, observe_simulator_control)
from observe_features import observe_features  # noqa: E402
from observe_headers import ORIGIN, observe_headers  # noqa: E402
from observe_http import observe_http  # noqa: E402
from observe_library import observe_library, older_sqlite  # noqa: E402
from observe_outcomes import observe_outcomes  # noqa: E402
from observe_path import observe_path  # noqa: E402
from observe_recovery import SEALED_FLAGS, observe_recovery, write_sealed_files  # noqa: E402
from observe_sql import observe_functions, observe_transactions  # noqa: E402
from observe_values import observe_values  # noqa: E402
from support import RELEASES, running  # noqa: E402
from harness import BIN, ROOT, Failure  # noqa: E402


def observe(binaries, skipped):
    """Returns the interface of the programs in `binaries` and of this checkout's clients: a set of
    lines for each list name, except for the names in `skipped`."""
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
        write_sealed_files(scratch)
        flags += [*SEALED_FLAGS, "-namespace", "shop", "-db-wal-max-size", "512MiB",
                  "-scrub-int", "7d", "-statement-stats=true", "-http-allow-origin", ORIGIN]
        with running(binaries, scratch, {"sealed-node": flags}) as (node,):
            observe_headers(node, lists)
            observe_transactions(node, lists)
            observe_functions(node, lists)
            observe_recovery(node, scratch, lists)
            observe_clients(node, scratch, lists, skipped)
        with running(binaries, scratch, {"plain-node": []}) as (node,):
            observe_values(node, scratch, lists)
            observe_library(node, scratch, lists)
        with running(binaries, scratch, {"empty-node": []}) as (node,):
            observe_outcomes(node, lists)
            observe_path(node, scratch, lists)
    observe_simulator_control(binaries, lists)
    return lists


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=BIN)
    parser.add_argument("--releases", type=Path, default=RELEASES)
    options = parser.parse_args()
    skipped = missing_tools() | older_sqlite(options.bin.resolve())
    for name, why in skipped.items():
        if os.environ.get("CI") == "true":
            sys.exit(f"FAILED: {name}.txt: {why}. With CI=true, a list may not be skipped.")
        print(f"SKIPPED {name}.txt: {why}")
    wanted = [(path, line) for path in sorted(options.releases.glob("*/surface/**/*.txt"))
              if path.stem not in skipped
              for line in path.read_text().splitlines()]
    if not wanted:
        parser.error(f"{options.releases} holds no list of an interface")
    try:
        found = observe(options.bin.resolve(), skipped)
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
