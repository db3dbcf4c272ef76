#!/usr/bin/env python3
"""Checks that the data directories written by earlier releases open whole.

A fixture is whole if every node returns the rows that the release returned, both before and after
one more write. A `*-killed-edges` fixture may instead ask for the migration step, without changing
its files; with --previous the step is then carried out.
The exit code is 1 if a fixture has an unexpected outcome.
"""
import argparse
import json
import sys
import tarfile
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True
from support import RELEASES, NeedsMigrationStep, request, rows, running, voters  # noqa: E402
from harness import ROOT, Failure  # noqa: E402


class WrongData(Failure):
    """A node serves data that differs from what the release stored."""


def difference(expected, found):
    """Describes the first difference, or returns None. Compares JSON texts, so 1 is not 1.0."""
    if json.dumps(expected, sort_keys=True) == json.dumps(found, sort_keys=True):
        return None
    if isinstance(expected, list) and isinstance(found, list):
        if len(expected) != len(found):
            return f"expected {len(expected)} rows, found {len(found)}"
        expected, found = next(pair for pair in zip(expected, found)
                               if json.dumps(pair[0]) != json.dumps(pair[1]))
    return f"expected {json.dumps(expected)[:110]}, found {json.dumps(found)[:110]}"


def compare_rows(nodes, queries):
    wrong = [f"{node.name}: {query['sql'][:70]}: {text}" for node in nodes for query in queries
             if (text := difference(query["rows"], rows(node, query["sql"])))]
    if wrong:
        raise WrongData("\n    ".join([f"{len(wrong)} results differ", *wrong[:8]]))


def repeat(node, write):
    """Sends a write that is safe to repeat until the cluster gives a definite outcome."""
    response = None

    def is_definite():
        nonlocal response
        status, response = request(node, "POST", "/db/execute", write["body"], write["headers"])
        return status != 503 and not any(
            text in str(response) for text in ("leadership lost", "may or may not take effect"))

    node.wait_until(is_definite, f"a definite outcome of {write['body']}")
    return response


def verify(nodes, expected):
    compare_rows(nodes, expected["queries"])
    if text := difference(expected["voters"], voters(nodes[0])):
        raise Failure(f"membership: {text}")
    # A write with an idempotency key returns its first result and changes nothing. A write that
    # violated a constraint still does.
    for write in expected["repeated_writes"]:
        if text := difference(write["answer"], repeat(nodes[0], write)):
            raise Failure(f"repeating {write['body']}: {text}")
    response = request(nodes[-1], "POST", "/db/execute", ["INSERT INTO later VALUES('one more')"])
    for node in nodes:
        node.wait_until(lambda: rows(node, "SELECT * FROM later") == [["one more"]],
                        f"the new row, whose write returned {response}")
    compare_rows(nodes, expected["queries"])


def contents(folder):
    return {path: path.read_bytes() for path in folder.glob("*/**/*") if path.is_file()}


def run_migration_step(previous, scratch, flags):
    """Starts the previous release, waits until it has applied its log, and stops it cleanly."""
    with running(previous, scratch, flags) as nodes:
        for node in nodes:
            if code := node.stop():
                raise Failure(f"the previous release exited with {code} after SIGTERM")


def check(binaries, fixture, previous):
    """Returns a description of the outcome, if it is an allowed one."""
    expected = json.loads((fixture / "expected.json").read_text())
    with tempfile.TemporaryDirectory(prefix="lockstep-release.") as name:
        scratch = Path(name)
        with tarfile.open(fixture / "data.tar.xz") as archive:
            archive.extraction_filter = getattr(tarfile, "data_filter", None)
            archive.extractall(scratch)
        before = contents(scratch)
        try:
            with running(binaries, scratch, expected["flags"]) as nodes:
                verify(nodes, expected)
            return "whole"
        except NeedsMigrationStep:
            if not fixture.name.endswith("-killed-edges"):
                raise
        after = contents(scratch)
        if changed := [path.name for path, data in before.items() if after.get(path) != data]:
            raise Failure(f"the refused start changed {', '.join(changed)}")
        if previous is None:
            return "asks for the migration step"
        run_migration_step(previous, scratch, expected["flags"])
        with running(binaries, scratch, expected["flags"]) as nodes:
            verify(nodes, expected)
        return "whole after the migration step"


def outcome(binaries, fixture, previous):
    """Returns whether the outcome is an allowed one, and its description."""
    try:
        return True, check(binaries, fixture, previous)
    except Failure as failure:
        return False, f"FAILED: {failure}"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=ROOT / "build/release/bin")
    parser.add_argument("--releases", type=Path, default=RELEASES)
    parser.add_argument("--previous", type=Path, metavar="DIR",
                        help="the folder with the lockstepd of RELEASE")
    parser.add_argument("prefix", nargs="?", default="", help="RELEASE or RELEASE/FIXTURE")
    options = parser.parse_args()
    fixtures = {str(path.parent.relative_to(options.releases)): path.parent
                for path in sorted(options.releases.glob("*/*/expected.json"))}
    chosen = [name for name in fixtures if name.startswith(options.prefix)]
    if not chosen:
        parser.error(f"no fixture in {options.releases} starts with '{options.prefix}'")
    failures = 0
    for name in chosen:
        as_expected, text = outcome(options.bin.resolve(), fixtures[name],
                                    options.previous and options.previous.resolve())
        failures += not as_expected
        print(f"{name}: {text}", flush=True)
    print(f"{len(chosen) - failures} of {len(chosen)} fixtures have the expected outcome")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
