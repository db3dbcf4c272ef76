#!/usr/bin/env python3
"""Records the fixtures of a new release: its data directories and its public interface.

The fixtures go to RELEASES/COMMIT, where COMMIT is what `lockstepd -version` reports. An existing
release is never overwritten.
"""
import argparse
import json
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True
from check_interface import observe  # noqa: E402
from support import RELEASES, catch_up, request, rows, running, voters  # noqa: E402
from harness import ROOT, Failure  # noqa: E402

SCHEMA = [
    "CREATE TABLE people(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT, score REAL, photo BLOB)",
    "CREATE INDEX by_score ON people(round(score, 2))",
    "CREATE TABLE pets(owner REFERENCES people ON DELETE CASCADE, name)",
    "CREATE TABLE journal(person, at, token)",
    "CREATE TRIGGER noted AFTER INSERT ON people BEGIN"
    " INSERT INTO journal VALUES(new.id, datetime('now'), random()); END",
    "CREATE TABLE pairs(k TEXT PRIMARY KEY, v) WITHOUT ROWID",
    "CREATE VIRTUAL TABLE pages USING fts5(body)",
    "CREATE VIRTUAL TABLE places USING rtree(id, x0, x1)",
    "CREATE TABLE numbers(total, logarithm, as_text)",
    "CREATE TABLE tokens(t)",
    "CREATE TABLE later(note TEXT)",
    "PRAGMA user_version = 7",
]
QUERIES = [
    "SELECT type, name, tbl_name, sql FROM sqlite_master"
    " WHERE name NOT LIKE 'sqlite_lockstep%' ORDER BY name",
    *(f"SELECT rowid, * FROM {table} ORDER BY rowid"
      for table in ["people", "pets", "journal", "places", "numbers", "tokens", "sqlite_sequence"]),
    "SELECT * FROM pairs ORDER BY k",
    "SELECT rowid, body FROM pages('step') ORDER BY rowid",
    "SELECT * FROM sqlite_stat1 ORDER BY tbl, idx",
    "PRAGMA user_version",
    "PRAGMA integrity_check",
]
STEPS = 30
# Name: number of nodes, and whether they stop by SIGTERM rather than SIGKILL.
FIXTURES = {"one-stopped": (1, True), "one-killed": (1, False), "three-killed": (3, False)}


def statements_of(step):
    """The writes of one step. The effect of those on `numbers` depends on the SQLite version."""
    return [
        ["INSERT INTO people VALUES(NULL, ?, ?, randomblob(16))", f"Zoë {step}", step / 7],
        ["INSERT INTO pets VALUES(last_insert_rowid(), ?)", f"pet {step}"],
        ["INSERT INTO pairs VALUES(?, 1) ON CONFLICT DO UPDATE SET v = v + 1", f"k{step % 7}"],
        ["INSERT INTO pages VALUES(?)", f"step {step} of the workload"],
        ["INSERT INTO places VALUES(NULL, ?, ?)", step, step + 1.5],
        "INSERT INTO numbers SELECT sum(score), log10(max(score) + 3), avg(score) || ''"
        " FROM people",
        ["DELETE FROM people WHERE id = ?", step - 3] if step % 5 == 0 else "ANALYZE people",
    ]


def flags_of(count):
    """Nodes take snapshots only on request, so that a killed node has a log tail to apply."""
    return {f"node{n}": ["-node-id", str(n), "-http-addr", f"127.0.0.1:{24898 + 2 * n}",
                         "-raft-addr", f"127.0.0.1:{24899 + 2 * n}", "-fk", "-raft-snap-int", "1h",
                         "-raft-snap", "1000000", "-raft-snap-wal-size", "0",
                         *(["-join", "127.0.0.1:24901"] if n > 1 else [])]
            for n in range(1, count + 1)}


def write(node, body, headers=None, succeeds=True):
    """Sends a write and returns it with its response, in the form of expected.json."""
    status, response = request(node, "POST", "/db/execute", body, headers)
    if status != 200 or ('"error"' not in json.dumps(response)) != succeeds:
        raise Failure(f"{body} returned {status} {response}")
    return {"headers": headers or {}, "body": body, "answer": response}


def run_workload(nodes):
    """Returns the writes that a later build must answer in the same way when they are repeated."""
    write(nodes[0], SCHEMA)
    repeated = []
    for step in range(1, STEPS + 1):
        write(nodes[0], statements_of(step))
        repeated.append(write(nodes[0], [f"INSERT INTO tokens VALUES('once {step}')"],
                              {"Idempotency-Key": f"key-{step}"}))
        # Node 1 takes its snapshot after step 10, node 2 after step 20, and node 3 takes none.
        for number, node in enumerate(nodes[:2], start=1):
            if step == 10 * number and request(node, "POST", "/snapshot")[0] != 200:
                raise Failure(f"{node.name} took no snapshot")
    orphan = write(nodes[0], ["INSERT INTO pets VALUES(99999, 'stray')"], succeeds=False)
    return [*repeated[::7], orphan]


def record_fixture(binaries, commit, target, count, graceful):
    flags = flags_of(count)
    with tempfile.TemporaryDirectory(prefix="lockstep-record.") as scratch:
        with running(binaries, Path(scratch), flags) as nodes:
            repeated = run_workload(nodes)
            catch_up(nodes)
            queries = [{"sql": sql, "rows": rows(nodes[0], sql)} for sql in QUERIES]
            for query in queries:
                if not query["rows"] or not isinstance(query["rows"], list):
                    raise Failure(f"{query['sql']} returned {query['rows']}")
            expected = {"written_by": commit, "flags": flags, "voters": voters(nodes[0]),
                        "repeated_writes": repeated, "queries": queries}
            if graceful and any(node.stop() != 0 for node in nodes):
                raise Failure("a node did not exit with code 0 on SIGTERM")
        target.mkdir()
        (target / "expected.json").write_text(json.dumps(expected) + "\n")
        with tarfile.open(target / "data.tar.xz", "w:xz", preset=1) as archive:
            for name in flags:
                archive.add(Path(scratch) / name, arcname=name)


def record(binaries, commit, target):
    for name, (count, graceful) in FIXTURES.items():
        record_fixture(binaries, commit, target / name, count, graceful)
    (target / "surface").mkdir()
    for name, lines in observe(binaries).items():
        (target / "surface" / f"{name}.txt").write_text("\n".join([*sorted(lines), ""]))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=ROOT / "build/release/bin")
    parser.add_argument("--releases", type=Path, default=RELEASES)
    options = parser.parse_args()
    binaries = options.bin.resolve()
    version = subprocess.check_output([binaries / "lockstepd", "-version"], text=True)
    commit = re.search(r"commit (\w+)", version)[1]
    target = options.releases / commit
    if target.exists():
        sys.exit(f"{target} already exists. The fixtures of a release are recorded only once.")
    target.mkdir(parents=True)
    try:
        record(binaries, commit, target)
    except BaseException:
        shutil.rmtree(target)
        raise
    print(f"Recorded release {commit} in {target}.")


if __name__ == "__main__":
    main()
