#!/usr/bin/env python3
"""Records the fixtures of a new release: its data directories, archive, backup and interface,
and the clients' scenarios that are new in it.

The fixtures go to RELEASES/COMMIT, where COMMIT is what `lockstepd -version` reports. An existing
release is never overwritten. The lists of the clients' interface need Go, tsc and the Python
packages of `ci/setup full-tests`.
"""
import argparse
import json
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import tomllib
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

sys.dont_write_bytecode = True
from check_clients import SCENARIOS, TABLE  # noqa: E402
from check_data import WrongData, check  # noqa: E402
from check_interface import observe  # noqa: E402
from observe_clients import missing_tools  # noqa: E402
from support import (  # noqa: E402
    RELEASES, catch_up, feed_at, restore, rows, running, sha256, voters)
from workload import QUERIES, large_write, run_workload  # noqa: E402
from harness import BIN, Failure  # noqa: E402
from hrana import Stream  # noqa: E402

# Retention is by the clock, so a fixture's archive and change log expire after this time.
TEN_YEARS = "87600h"
FEED = {"endpoint": "feed", "retention_time": TEN_YEARS}
# Most rows of the large transaction do not fit, so this feed has a gap and loses old commits.
SHORT_FEED = FEED | {"retention_bytes": 2**20}
FILTERED_FEED = FEED | {"table_filter": "^(people|accounts|later)$"}
DELIVERED_FEED = FILTERED_FEED | {"endpoint": "stdout"}
ARCHIVE = {"type": "file", "sub": {"dir": "$SCRATCH/archive", "name": "shop"}, "interval": "50ms",
           "retention": TEN_YEARS}
BACKUP = {"version": 1, "type": "file", "interval": "200ms",
          "sub": {"dir": "$SCRATCH/backup", "name": "shop.sqlite.gz"}}
STATUS_KEYS = ["store.cluster_id", *(f"store.settings.{name}" for name in (
    "cluster_version", "foreign_keys", "stream_foreign_keys", "concurrent_transactions",
    "preferred_leaders"))]
AFTERWARDS = [{"about": "a key is tied to its request", "target": "/db/execute",
               "headers": {"Idempotency-Key": "key-1"}, "body": ["DELETE FROM accounts"],
               "status": 422, "contains": "Idempotency-Key"}]


@dataclass
class Fixture:
    name: str
    voters: int
    changes: dict
    replicas: int = 0


# The words of a name say how the nodes end, and whether they have an archive and a backup.
FIXTURES = [
    Fixture("one-stopped", 1, DELIVERED_FEED),
    Fixture("one-killed", 1, SHORT_FEED),
    Fixture("one-killed-midway", 1, FILTERED_FEED),
    Fixture("three-stopped", 3, FILTERED_FEED),
    Fixture("three-killed", 3, SHORT_FEED, replicas=1),
    Fixture("three-killed-archive", 3, FILTERED_FEED),
]


def flags_of(fixture, first_port):
    """Nodes take snapshots only on request, so that a killed node has a log tail to apply."""
    flags = {}
    for number in range(1, fixture.voters + fixture.replicas + 1):
        port = first_port + 2 * (number - 1)
        flags[f"node{number}"] = [
            "-node-id", str(number), "-http-addr", f"127.0.0.1:{port}",
            "-raft-addr", f"127.0.0.1:{port + 1}", "-fk", "-raft-snap-int", "1h",
            "-raft-snap", "1000000", "-raft-snap-wal-size", "0", "-cdc-config", "changes.json",
            # The workload expects node 1 to stay the leader, also on a busy machine.
            *(["-raft-heartbeat-timeout", "1s"] if fixture.voters > 1 else []),
            *(["-archive", "archive.json", "-auto-backup", "backup.json"]
              if "archive" in fixture.name else []),
            *(["-raft-non-voter"] if number > fixture.voters else []),
            *(["-join", f"127.0.0.1:{first_port + 1}"] if number > 1 else [])]
    return flags


def record_queries(node):
    queries = [{"sql": sql, "rows": rows(node, sql)} for sql in QUERIES]
    for query in queries:
        if not query["rows"] or not isinstance(query["rows"], list):
            raise Failure(f"{query['sql']} returned {query['rows']}")
    return queries


def record_feeds(node, points):
    cluster_id = node.status("store.cluster_id")
    feeds = []
    for index in 0, points["the state before the last transfer"]:
        position = f"cluster_id={cluster_id}&since={index}"
        found = feed_at(node, position)
        if found != 410 and not (isinstance(found, list) and found):
            raise Failure(f"the feed at {position} returned {found}")
        feeds.append({"position": position, "status" if found == 410 else "events": found})
    return feeds


def record_delivery_mark(node):
    """Waits until the mark that the database stores has passed the last change, and returns it.

    The status shows the mark in the leader's memory, which is stored only once a second.
    """
    last = max(event["index"] for event in feed_at(node, "since=0"))
    stored = "SELECT hex(substr(events, 2, 8)) FROM sqlite_lockstep_changes WHERE id = 0"
    node.wait_until(
        lambda: int.from_bytes(bytes.fromhex(node.rows(stored)[0][0]), "little") >= last,
        "the stored delivery mark")
    return node.status("cdc.highwater_mark")


def record_restores(node, points):
    node.wait_until(lambda: node.status("archive.archived_index") >= points["the last state"],
                    "the archive")
    restores = [{"about": "a refusal, for a time before the first base",
                 "arguments": ["--to-time", "2020-01-01T00:00:00Z"], "sha256": None}]
    for about, index in points.items():
        arguments = ["--to-index", str(index)]
        file, output = restore(node.binaries, node.data.parent, arguments)
        if not file:
            raise Failure(f"cannot restore {about}: {output}")
        restores.append({"about": about, "arguments": arguments,
                         "sha256": sha256(file.read_bytes())})
    return restores


def wait_for_backup(node):
    """The second skipped upload in a row was started after the last write."""
    goal = node.var("uploader.num_uploads_skipped") + 2
    node.wait_until(lambda: node.var("uploader.num_uploads_skipped") >= goal, "the backup")


def kill_in_large_write(node, megabytes):
    """Kills the node once the first entries of a large transaction are in its log."""
    before = node.status("store.raft.commit_index")
    with node.send("/db/execute", [large_write(megabytes)]):
        # wait_until() would sleep through the whole transaction.
        for _ in range(1_000_000):
            if node.status("store.raft.commit_index") > before:
                return node.kill()
    raise node.failure("committed no entry of a large transaction")


def write_fixture(target, scratch, names, expected):
    target.mkdir(exist_ok=True)
    (target / "expected.json").write_text(json.dumps(expected) + "\n")
    with tarfile.open(target / "data.tar.xz", "w:xz", preset=1) as archive:
        for name in names:
            archive.add(scratch / name, arcname=name)


def write_backup_fixture(binaries, target, scratch, source):
    """A new node starts from the backup of the fixture `source`, and refuses its feed position."""
    flags = source["flags"]["node1"]
    flags = [*flags[:flags.index("-archive")], "-auto-restore", "backup.json"]
    metadata = scratch / "backup/METADATA.json"
    metadata.write_text(metadata.read_text().replace(str(scratch), ""))
    backup = ["--backup", "backup.json"]
    file, output = restore(binaries, scratch, [], backup)
    if not file:
        raise Failure(f"cannot restore the backup: {output}")
    write_fixture(target, scratch, ["changes.json", "backup.json", "backup"], {
        **{key: source[key] for key in ("written_by", "repeated_writes", "queries", "afterwards")},
        "restores": [{"about": "the backup", "source": backup, "arguments": [],
                      "sha256": sha256(file.read_bytes())}],
        "commands": [{"about": "the backup passes its verification", "exit_code": 0, "contains": "",
                      "command": ["lockstep", "restore", *backup, "--verify"]}],
        "flags": {"node1": flags}, "voters": {"1": True},
        "feeds": [{"position": source["feeds"][-1]["position"], "status": 410}]})


def record_fixture(binaries, commit, release, fixture, first_port, megabytes=0):
    flags = flags_of(fixture, first_port)
    files = {"changes.json": fixture.changes}
    if "archive" in fixture.name:
        files |= {"archive.json": ARCHIVE, "backup.json": BACKUP}
    with tempfile.TemporaryDirectory(prefix="lockstep-record.") as name:
        scratch = Path(name)
        for file, content in files.items():
            (scratch / file).write_text(json.dumps(content) + "\n")
        with running(binaries, scratch, flags) as nodes:
            node = nodes[0]
            if "archive" in fixture.name:
                node.wait_until(lambda: node.status("archive").get("last_base"), "the first base")
            repeated, points = run_workload(nodes)
            catch_up(nodes)
            expected = {"written_by": commit, "flags": flags, "voters": voters(node),
                        "status": {key: node.status(key) for key in STATUS_KEYS},
                        "repeated_writes": repeated, "queries": record_queries(node),
                        "feeds": record_feeds(node, points), "afterwards": AFTERWARDS}
            if fixture.changes["endpoint"] == "stdout":
                expected["status"]["cdc.highwater_mark"] = record_delivery_mark(node)
            if "archive" in fixture.name:
                expected["restores"] = record_restores(node, points)
                wait_for_backup(node)
            if "midway" in fixture.name:
                kill_in_large_write(node, megabytes)
            elif "killed" in fixture.name:
                Stream(node).run("BEGIN", "DELETE FROM accounts")  # This must leave nothing.
            elif any(each.stop() != 0 for each in reversed(nodes)):
                raise Failure("a node did not exit with code 0 on SIGTERM")
        names = [*files, *flags]
        if "archive" in fixture.name:
            names.append("archive")
            write_backup_fixture(binaries, release / "automatic-backup", scratch, expected)
        write_fixture(release / fixture.name, scratch, names, expected)


def record_midway(binaries, commit, release, fixture, first_port):
    """Tries a larger transaction if the node wrote all of it before it was killed."""
    for megabytes in 32, 64, 128, 256:
        record_fixture(binaries, commit, release, fixture, first_port, megabytes)
        try:
            return check(binaries, release / fixture.name, None)
        except WrongData as error:
            last_error = error
    raise Failure(f"every interrupted transaction left rows behind: {last_error}")


def new_scenarios(releases):
    """Returns today's table without the scenarios that an earlier release runs with all clients."""
    text = (SCENARIOS / TABLE).read_text()
    today = tomllib.loads(text)
    tables = [tomllib.loads((adapter.parent / "clients" / TABLE).read_text())
              for adapter in releases.glob("*/library")]
    known = [scenario for table in tables for scenario in table["scenario"]
             if all(table[key] == today[key] for key in ("schema", "terms"))]
    parts = re.split(r"^(?=(?:#.*\n\n)?\[\[scenario]]$|\[generated]$)", text, flags=re.M)
    return "".join(part for part in parts
                   if tomllib.loads(part).get("scenario", [None])[0] not in known)


def record(binaries, commit, target, first_port, skipped):
    with ThreadPoolExecutor(2) as pool:
        jobs = [pool.submit(record_midway if "midway" in fixture.name else record_fixture,
                            binaries, commit, target, fixture, first_port + 8 * number)
                for number, fixture in enumerate(FIXTURES)]
    for job in jobs:
        job.result()
    (target / "clients").mkdir()
    (target / "clients" / TABLE).write_text(new_scenarios(target.parent))
    (target / "surface/flags").mkdir(parents=True)
    for name, lines in observe(binaries, skipped).items():
        folder = "surface/flags" if name.startswith("flags-") else "surface"
        (target / folder / f"{name}.txt").write_text("\n".join([*sorted(lines), ""]))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=BIN)
    parser.add_argument("--releases", type=Path, default=RELEASES)
    parser.add_argument("--first-port", type=int, default=24900,
                        help="the first of 48 loopback ports that the fixtures will always need")
    parser.add_argument("--partial", action="store_true",
                        help="leave out the lists that need a missing tool; not for a real release")
    options = parser.parse_args()
    binaries = options.bin.resolve()
    version = subprocess.check_output([binaries / "lockstepd", "-version"], text=True)
    commit = re.search(r"commit (\w+)", version)[1]
    target = options.releases / commit
    if target.exists():
        sys.exit(f"{target} already exists. The fixtures of a release are recorded only once.")
    skipped = missing_tools()
    if skipped and not options.partial:
        sys.exit("\n".join(f"Cannot record {name}.txt: {why}." for name, why in skipped.items()))
    target.mkdir(parents=True)
    try:
        record(binaries, commit, target, options.first_port, skipped)
    except BaseException:
        shutil.rmtree(target)
        raise
    print(f"Recorded release {commit} in {target}.")


if __name__ == "__main__":
    main()
