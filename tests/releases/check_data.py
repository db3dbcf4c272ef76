#!/usr/bin/env python3
"""Checks that the data directories written by earlier releases open whole.

A fixture is whole if every node returns the rows that the release returned, both before and after
one more write. The exit code is 1 if a fixture has an unexpected outcome.
"""
import argparse
import json
import sys
import tarfile
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True
from nodes import RELEASES, ROOT, Failure, running  # noqa: E402

# Release 8a8b329 used SQLite 3.40.1, and these fixtures hold SQL whose effect depends on the
# version of SQLite. They cannot be whole while the log carries statements.
EXPECTED_FAILURES = {"8a8b329/one-stopped-edges", "8a8b329/one-killed-edges",
                     "8a8b329/three-killed-edges"}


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
             if (text := difference(query["rows"], node.rows(query["sql"])))]
    if wrong:
        raise WrongData("\n    ".join([f"{len(wrong)} results differ", *wrong[:8]]))


def repeat(node, write):
    """Sends a write that is safe to repeat until the cluster gives a definite outcome."""
    response = None

    def is_definite():
        nonlocal response
        status, response = node.request("POST", "/db/execute", write["body"], write["headers"])
        return status != 503 and not any(
            text in str(response) for text in ("leadership lost", "may or may not take effect"))

    node.wait_until(f"gives no definite outcome for {write['body']}", is_definite)
    return response


def verify(nodes, expected):
    compare_rows(nodes, expected["queries"])
    if text := difference(expected["voters"], nodes[0].voters()):
        raise Failure(f"membership: {text}")
    # A write with an idempotency key returns its first result and changes nothing. A write that
    # violated a constraint still does.
    for write in expected["repeated_writes"]:
        if text := difference(write["answer"], repeat(nodes[0], write)):
            raise Failure(f"repeating {write['body']}: {text}")
    response = nodes[-1].request("POST", "/db/execute", ["INSERT INTO later VALUES('one more')"])
    for node in nodes:
        node.wait_until(f"lacks the new row, whose write returned {response}",
                        lambda: node.rows("SELECT * FROM later") == [["one more"]])
    compare_rows(nodes, expected["queries"])


def check(binaries, fixture):
    expected = json.loads((fixture / "expected.json").read_text())
    with tempfile.TemporaryDirectory(prefix="lockstep-release.") as scratch:
        with tarfile.open(fixture / "data.tar.xz") as archive:
            archive.extraction_filter = getattr(tarfile, "data_filter", None)
            archive.extractall(scratch)
        with running(binaries, Path(scratch), expected["flags"]) as nodes:
            verify(nodes, expected)


def outcome(binaries, name, fixture):
    """Returns whether the outcome is the expected one, and its description."""
    try:
        check(binaries, fixture)
    except Failure as failure:
        if name in EXPECTED_FAILURES and isinstance(failure, WrongData):
            return True, f"expected failure ({str(failure).splitlines()[0]})"
        return False, f"FAILED: {failure}"
    if name in EXPECTED_FAILURES:
        return False, "FAILED: the fixture is whole now; remove it from EXPECTED_FAILURES"
    return True, "whole"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=ROOT / "build/release/bin")
    parser.add_argument("--releases", type=Path, default=RELEASES)
    parser.add_argument("prefix", nargs="?", default="", help="RELEASE or RELEASE/FIXTURE")
    options = parser.parse_args()
    fixtures = {str(path.parent.relative_to(options.releases)): path.parent
                for path in sorted(options.releases.glob("*/*/expected.json"))}
    chosen = [name for name in fixtures if name.startswith(options.prefix)]
    if not chosen:
        parser.error(f"no fixture in {options.releases} starts with '{options.prefix}'")
    failures = 0
    for name in chosen:
        as_expected, text = outcome(options.bin.resolve(), name, fixtures[name])
        failures += not as_expected
        print(f"{name}: {text}", flush=True)
    print(f"{len(chosen) - failures} of {len(chosen)} fixtures have the expected outcome")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
