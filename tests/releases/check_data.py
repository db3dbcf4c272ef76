#!/usr/bin/env python3
"""Checks that the data directories written by earlier releases open whole.

A fixture is whole if every node returns the rows that the release returned, both before and after
one more write, and if its idempotency keys, change feed, delivery mark, archive and backups
still hold. Then the requests under "afterwards", which may change the cluster, must get their
responses, and last the programs under "commands" must end as expected, while the nodes still run.
A fixture with empty "flags" has no nodes, only commands.
A `*-killed-edges` fixture may instead ask for the migration step, without changing its files; with
--previous the step is then carried out.
The exit code is 1 if a fixture has an unexpected outcome.
"""
import argparse
import json
import os
import sqlite3
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path

sys.dont_write_bytecode = True
from support import (  # noqa: E402
    ARCHIVE_SOURCE, RELEASES, NeedsMigrationStep, feed_at, request, restore, rows, run_program,
    running, sha256, unpack, voters)
from fixture import addresses_of, read_expected  # noqa: E402
from harness import BIN, TIMEOUT, Failure  # noqa: E402
from verdicts import WrongData  # noqa: E402

NEW_ROW = "one more"
# A check mostly waits for elections, so several run at once, unless they need the same address.
SLOTS = threading.Semaphore(8)
ADDRESS_LOCKS = {}
# A node with SQLite 3.46.1, which is the fallback, refuses change capture with these words.
NO_CAPTURE = "reports wrong values for changed rows"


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


def compare_feeds(nodes, feeds, later_events):
    """An event may have more keys than the release gave it."""
    for node in nodes:
        for feed in feeds:
            expected = feed.get("status") or feed["events"] + later_events
            found = feed_at(node, feed["position"])
            if isinstance(expected, list) and isinstance(found, list):
                for old, new in zip(expected, found):
                    for key in new.keys() - old.keys():
                        del new[key]
            if text := difference(expected, found):
                raise WrongData(f"{node.name}: the feed at {feed['position']}: {text}")


def compare_restores(binaries, scratch, restores):
    """A restore without a checksum must be refused."""
    for expected in restores:
        source, arguments = expected.get("source", ARCHIVE_SOURCE), expected["arguments"]
        file, output = restore(binaries, scratch, arguments, source)
        if (sha256(file.read_bytes()) if file else None) != expected["sha256"]:
            raise WrongData(f"restore {' '.join([*source, *arguments])} should give "
                            f"{expected['about']}, but printed: {output}")


def compare_delivery(nodes, expected):
    """With the endpoint "stdout", the new row must be the first and only change delivered."""
    if "cdc.highwater_mark" not in expected.get("status", {}):
        return

    def delivered():
        lines = [line for node in nodes for line in node.output().split("\n")[:-1]]
        return [event.get("after") for line in lines if '"payload"' in line
                for commit in json.loads(line)["payload"] for event in commit["events"]]

    nodes[0].wait_until(lambda: {"note": NEW_ROW} in delivered(), "the delivery of the new row")
    if any(row != {"note": NEW_ROW} for row in delivered()):
        raise WrongData("changes from before the delivery mark were delivered again")


def archive_has_new_row(binaries, scratch, cluster_id):
    file, _ = restore(binaries, scratch, ["--latest", "--history", cluster_id])
    if not file:
        return False
    with closing(sqlite3.connect(file)) as database:
        return database.execute("SELECT * FROM later").fetchall() == [(NEW_ROW,)]


def repeat(node, write):
    """Sends a write that is safe to repeat, and returns the first definite status and response."""
    status = response = None
    # A key is tied to the bytes of its request, so a client's own request is stored as a string.
    body = write["body"].encode() if isinstance(write["body"], str) else write["body"]

    def is_definite():
        nonlocal status, response
        status, response = request(node, "POST", write.get("target", "/db/execute"), body,
                                   write["headers"])
        return status != 503 and not any(
            text in str(response) for text in ("leadership lost", "may or may not take effect"))

    node.wait_until(is_definite, f"a definite outcome of {write['body']}")
    return status, response


def compare_last_responses(node, requests):
    """Only the status and a part of each response are fixed."""
    for expected in requests:
        status, response = repeat(node, expected)
        if status != expected["status"] or expected["contains"] not in json.dumps(response):
            raise WrongData(f"it is not true that {expected['about']}: expected "
                            f"{expected['status']} with '{expected['contains']}', found {status} "
                            f"{str(response)[:200]}")


def compare_commands(binaries, scratch, commands):
    """Only the exit code and a part of the output are fixed. With "waits", it tries again."""
    for expected in commands:
        deadline = time.monotonic() + (TIMEOUT if expected.get("waits") else 0)
        problem = f"it is not true that {expected['about']}"
        while True:
            try:
                done = run_program(binaries, scratch, *expected["command"])
            except (OSError, subprocess.TimeoutExpired) as error:
                raise Failure(f"{problem}: {error}") from None
            output = done.stdout + done.stderr
            if done.returncode == expected["exit_code"] and expected["contains"] in output:
                break
            if time.monotonic() >= deadline:
                raise WrongData(f"{problem}: {' '.join(expected['command'])} should exit with "
                                f"{expected['exit_code']} and print '{expected['contains']}', but "
                                f"exited with {done.returncode}: {output.strip()[-300:]}")
            time.sleep(0.2)


def verify_nodes(nodes, expected):
    compare_rows(nodes, expected["queries"])
    compare_feeds(nodes, expected.get("feeds", []), [])
    for key, value in expected.get("status", {}).items():
        nodes[0].wait_until(lambda: request(nodes[0], "GET", f"/status?key={key}")[1] == value,
                            f"{key} to be {value}")
    if text := difference(expected["voters"], voters(nodes[0])):
        raise WrongData(f"membership: {text}")
    # A write with an idempotency key returns its first result and changes nothing. A write that
    # violated a constraint still does.
    for write in expected["repeated_writes"]:
        if text := difference(write["answer"], repeat(nodes[0], write)[1]):
            raise WrongData(f"repeating {write['body']}: {text}")
    response = request(nodes[-1], "POST", "/db/execute", [["INSERT INTO later VALUES(?)", NEW_ROW]])
    for node in nodes:
        node.wait_until(lambda: rows(node, "SELECT * FROM later") == [[NEW_ROW]],
                        f"the new row, whose write returned {response}")
    compare_rows(nodes, expected["queries"])
    compare_feeds(nodes, expected.get("feeds", []), [{"op": "INSERT", "after": {"note": NEW_ROW}}])
    compare_delivery(nodes, expected)
    binaries, scratch = nodes[0].binaries, nodes[0].data.parent
    if "-archive" in nodes[0].flags:
        cluster_id = nodes[0].status("store.cluster_id")
        nodes[0].wait_until(lambda: archive_has_new_row(binaries, scratch, cluster_id),
                            "the new row in the archive")
    compare_restores(binaries, scratch, expected.get("restores", []))
    compare_last_responses(nodes[0], expected.get("afterwards", []))


def verify(binaries, scratch, expected):
    with running(binaries, scratch, expected["flags"]) as nodes:
        if nodes:
            verify_nodes(nodes, expected)
        compare_commands(binaries, scratch, expected.get("commands", []))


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
    expected = read_expected(fixture)
    with tempfile.TemporaryDirectory(prefix="lockstep-release.") as name:
        scratch = Path(name)
        unpack(fixture, scratch)
        compare_restores(binaries, scratch, expected.get("restores", []))
        before = contents(scratch)
        try:
            verify(binaries, scratch, expected)
            return "whole"
        except NeedsMigrationStep:
            if not fixture.name.endswith("-killed-edges"):
                raise
        after = contents(scratch)
        if changed := [path.name for path, data in before.items() if after.get(path) != data]:
            raise WrongData(f"the refused start changed {', '.join(changed)}")
        if previous is None:
            return "asks for the migration step"
        run_migration_step(previous, scratch, expected["flags"])
        verify(binaries, scratch, expected)
        return "whole after the migration step"


def may_lack_capture(binaries):
    version = subprocess.check_output([binaries / "lockstepd", "-version"], text=True)
    return "(fallback)" in version and os.environ.get("CI") != "true"


def outcome(binaries, fixture, previous):
    """Returns whether the outcome is an allowed one, and its description."""
    try:
        with ExitStack() as stack:
            for address in sorted(addresses_of(read_expected(fixture))):
                stack.enter_context(ADDRESS_LOCKS.setdefault(address, threading.Lock()))
            stack.enter_context(SLOTS)
            return True, check(binaries, fixture, previous)
    except Failure as failure:
        if NO_CAPTURE in str(failure) and may_lack_capture(binaries):
            return True, "SKIPPED: it needs change capture, which the fallback lacks"
        return False, f"FAILED: {failure}"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=BIN)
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
    with ThreadPoolExecutor(len(chosen)) as pool:
        # Clusters take longest, so they start first.
        outcomes = {name: pool.submit(outcome, options.bin.resolve(), fixtures[name],
                                      options.previous and options.previous.resolve())
                    for name in sorted(chosen, key=lambda name: "/three-" not in name)}
        for name in chosen:
            as_expected, text = outcomes[name].result()
            failures += not as_expected
            print(f"{name}: {text}", flush=True)
    print(f"{len(chosen) - failures} of {len(chosen)} fixtures have the expected outcome")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
