#!/usr/bin/python3
"""Counts the instructions that the statement statistics add to a request, with callgrind.

usage: [BIN=DIR] tests/bench/measure_statistics.py [REQUESTS]

It sends each kind of request to one node with the statistics and to one without, and prints the
instructions of the whole process for each request, outside the kernel. The exit code is 1 if the
statistics add more than 2 % to any kind. Use an optimised build.
"""
import http.client
import json
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1] / "support"))
from harness import BIN, Failure, Node  # noqa: E402

PERCENT_MAX = 2.0
WARM_UP = 20
Request = Callable[[int], tuple[str, object]]


def pipeline(*statements: str) -> tuple[str, object]:
    requests = [{"type": "execute", "stmt": {"sql": sql}} for sql in statements]
    return "/v2/pipeline", {"requests": [*requests, {"type": "close"}]}


KINDS: dict[str, Request] = {
    "read, parameters": lambda n: ("/db/query", [["SELECT name FROM t WHERE id = ?", n % 10]]),
    "read, literals": lambda n: ("/db/query", [f"SELECT name FROM t WHERE id = 1 AND age < {n}"]),
    "read, quoted names and literals": lambda n: (
        "/db/query", [f'SELECT "t"."id", "name" FROM "t" WHERE "id" IN (1, 2, {n})']),
    "write, parameters": lambda n: ("/db/execute", [["INSERT INTO t VALUES(NULL, ?, ?)", "a", n]]),
    "write, literals": lambda n: ("/db/execute", [f"INSERT INTO t VALUES(NULL, 'fiona', {n})"]),
    "20 writes, parameters": lambda n: (
        "/db/execute?transaction", [["INSERT INTO t VALUES(NULL, ?, ?)", "a", n]] * 20),
    "write of 20 rows, literals": lambda n: (
        "/db/execute", ["INSERT INTO t VALUES" + ", ".join([f"(NULL, 'fiona', {n})"] * 20)]),
    "Hrana read": lambda n: pipeline("SELECT name FROM t WHERE id = 1"),
    "Hrana transaction": lambda n: pipeline(
        "BEGIN IMMEDIATE", "UPDATE t SET age = age + 1 WHERE id = 1", "COMMIT"),
}


def send(node: Node, request: Request, numbers: range) -> None:
    with closing(http.client.HTTPConnection(node.http)) as connection:
        for number in numbers:
            path, body = request(number)
            connection.request("POST", path, json.dumps(body), {"Content-Type": "application/json"})
            response = connection.getresponse()
            content = response.read()
            if response.status != 200 or b'"error"' in content:
                raise Failure(f"{path} failed with {response.status}: {content[:300]!r}")


def instructions(folder: Path, has_statistics: bool, requests: int) -> dict[str, float]:
    """Returns the instructions for each request, by kind."""
    folder.mkdir()
    command = ["valgrind", "--tool=callgrind", f"--callgrind-out-file={folder}/counts",
               str(BIN / "lockstepd")]
    (folder / "lockstepd").write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
    (folder / "lockstepd").chmod(0o755)
    node = Node(folder / "node", f"-statement-stats={str(has_statistics).lower()}", binaries=folder)
    counts = {}
    try:
        node.start().ready()
        assert node.process is not None
        pid = str(node.process.pid)
        node.execute("CREATE TABLE t(id INTEGER PRIMARY KEY, name, age)",
                     *["INSERT INTO t VALUES(NULL, 'fiona', 20)"] * 10)
        for dump, (kind, request) in enumerate(KINDS.items(), 1):
            send(node, request, range(WARM_UP))
            subprocess.run(["callgrind_control", "--zero", pid], check=True, capture_output=True)
            send(node, request, range(WARM_UP, WARM_UP + requests))
            subprocess.run(["callgrind_control", "--dump", pid], check=True, capture_output=True)
            totals = (folder / f"counts.{dump}").read_text().rpartition("totals:")[2]
            counts[kind] = int(totals) / requests
    finally:
        node.kill()
    return counts


def main() -> int:
    requests = int(sys.argv[1]) if len(sys.argv) > 1 else 1000
    with tempfile.TemporaryDirectory() as scratch:
        without = instructions(Path(scratch, "off"), False, requests)
        with_them = instructions(Path(scratch, "on"), True, requests)
    added = {kind: 100 * (with_them[kind] / without[kind] - 1) for kind in KINDS}
    print("| Request | Without statistics | With statistics | Added |\n|---|---|---|---|")
    for kind in KINDS:
        print(f"| {kind} | {without[kind]:,.0f} | {with_them[kind]:,.0f} | {added[kind]:.1f} % |")
    return int(max(added.values()) > PERCENT_MAX)


if __name__ == "__main__":
    sys.exit(main())
