"""Real nodes on loopback for the tests of automatic backup and restore."""
import gzip
import http.client
import json
import os
import socket
import sqlite3
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any

Json = dict[str, Any]
ROOT = Path(__file__).resolve().parents[3]
BIN = Path(sys.argv.pop(1)) if len(sys.argv) > 1 and "/" in sys.argv[
    1] else ROOT / "build/release/bin"


def wait_until(condition: Callable[[], object], seconds: float = 60) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"the condition did not hold within {seconds} s")
        time.sleep(0.03)


def free_address() -> str:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return f"127.0.0.1:{listener.getsockname()[1]}"


class Node:
    """Its environment lacks the host's AWS settings, and forbids the instance metadata service."""

    def __init__(self, data: Path) -> None:
        self.data, self.http, self.raft = data, free_address(), free_address()
        self.log = data.with_suffix(".log")
        self.process: subprocess.Popen[bytes] | None = None

    def start(self, *flags: str, env: dict[str, str] | None = None) -> "Node":
        self.kill()
        variables = {name: value for name, value in os.environ.items()
                     if name.endswith("SAN_OPTIONS")}
        variables |= {"HOME": str(self.data.parent), "AWS_EC2_METADATA_DISABLED": "true"} | (env
                                                                                             or {})
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(
                [BIN / "lockstepd", "-node-id", self.data.name, "-http-addr", self.http,
                 "-raft-addr", self.raft,
                 *flags, self.data], stderr=log, env=variables)
        return self

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def exit_code(self) -> int:
        assert self.process
        return self.process.wait(60)

    def fatal(self) -> str:
        """Waits for exit code 1, and returns the last line of the log."""
        assert self.exit_code() == 1, self.log.read_text()
        return self.log.read_text().splitlines()[-1]

    def request(self, path: str, body: object = None, method: str = "POST") -> tuple[int, str]:
        """The status is 0 if the node does not answer."""
        assert self.process and self.process.poll() is None, self.log.read_text()
        try:
            with closing(http.client.HTTPConnection(self.http, timeout=60)) as connection:
                connection.request(method if body else "GET", path, json.dumps(body) if body
                                   else None)
                response = connection.getresponse()
                return response.status, response.read().decode()
        except OSError:
            return 0, ""

    def ready(self) -> "Node":
        try:
            wait_until(lambda: self.request("/readyz")[0] == 200)
        except TimeoutError as error:
            raise TimeoutError(f"the node is not ready:\n{self.log.read_text()}") from error
        return self

    def execute(self, *statements: str) -> None:
        status, body = self.request("/db/execute?transaction", statements)
        assert status == 200 and '"error"' not in body, body

    def rows(self, sql: str) -> Any:
        result = json.loads(self.request("/db/query?level=linearizable", [sql])[1])["results"][0]
        return result.get("error") or result.get("values", [])

    def status(self, key: str) -> Any:
        return json.loads(self.request(f"/status?key={key}")[1])

    def var(self, name: str) -> int:
        section, key = name.split(".")
        return int(json.loads(self.request("/debug/vars")[1])[section][key])

    def wait_for(self, name: str, more: int = 0) -> None:
        """Waits until a counter is positive, or has grown by `more`."""
        target = self.var(name) + more if more else 1
        wait_until(lambda: self.var(name) >= target)

    def settle(self) -> None:
        """Waits until the stored backup is current."""
        self.wait_for("uploader.num_uploads_skipped", 2)

    def all_output(self) -> str:
        pages = [self.request(path)[1] for path in ("/status", "/metrics", "/debug/vars")]
        return "".join(pages) + self.log.read_text()


class NodeTest(unittest.TestCase):
    def setUp(self) -> None:
        self.scratch = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.count = 0

    def new_path(self, stem: str) -> Path:
        self.count += 1
        return self.scratch / f"{stem}{self.count}"

    def node(self) -> Node:
        node = Node(self.new_path("node"))
        self.addCleanup(node.kill)
        return node

    def config(self, kind: str, sub: Json, **settings: object) -> str:
        path = self.new_path("config")
        path.write_text(
            json.dumps({"version": 1, "type": kind, "interval": "100ms", "sub": sub} | settings))
        return str(path)

    def query_backup(self, content: bytes, sql: str) -> list[Any]:
        path = self.new_path("copy")
        path.write_bytes(gzip.decompress(content) if content.startswith(b"\x1f\x8b") else content)
        with closing(sqlite3.connect(path)) as database:
            return database.execute(sql).fetchall()


def random_rows(megabytes: int) -> str:
    return ("CREATE TABLE t AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "
            f"WHERE i < {megabytes * 10}) SELECT i, randomblob(100000) AS v FROM n")


FINGERPRINT = "SELECT count(*), group_concat(hex(substr(v, 50000, 4))) FROM t"
