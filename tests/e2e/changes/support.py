"""Three real nodes, a reader of their change feed and a webhook, for the tests in this folder."""
import json
import ssl
import sys
import tempfile
import threading
import unittest
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[2] / "support"))
import harness  # noqa: E402
from harness import ADMIN, BIN, PASSWORD, Json, wait_for_data, wait_until  # noqa: E402

READER = {"username": "reader", "password": PASSWORD, "perms": ["query"]}
NUMBERS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)"
__all__ = ["BIN", "NUMBERS", "Cluster", "Webhook", "harness", "wait_until"]


class Cluster(harness.Cluster):
    """`config` is the value of -cdc-config, or the content of its file."""

    def __init__(self, cleanup: unittest.TestCase, config: str | Json) -> None:
        folder = Path(cleanup.enterContext(tempfile.TemporaryDirectory()))
        if isinstance(config, dict):
            (folder / "cdc.json").write_text(json.dumps(config), encoding="utf-8-sig")
            config = str(folder / "cdc.json")
        super().__init__(folder, f"-cdc-config={config}", users=[ADMIN, READER])
        cleanup.addCleanup(self.kill)
        self.start()

    def write(self, *statements: object, parameters: str = "") -> int:
        """Returns the log index. The statements may fail."""
        status, body = self.request(
            min(self.running()), f"/db/execute?raft_index&{parameters}", statements
        )
        assert status == 200 and "raft_index" in body, body
        return int(json.loads(body)["raft_index"])

    def feed(self, since: int, parameters: str = "", node: int = 0) -> tuple[int, str]:
        """Reads all that was committed before the call."""
        node = node or max(self.running())
        wait_until(
            lambda: "values" in self.request(node, "/db/query?level=linearizable", ["SELECT 1"])[1],
            "the node to be current",
        )
        return self.request(node, f"/db/changes?follow=false&since={since}&{parameters}")

    def lines(self, since: int, parameters: str = "", node: int = 0) -> list[Json]:
        status, body = self.feed(since, parameters, node)
        assert status == 200, body
        return [json.loads(line) for line in body.splitlines()]

    def events(self, since: int, parameters: str = "", node: int = 0) -> list[Json]:
        return [event for line in self.lines(since, parameters, node) for event in line["events"]]

    def status(self, node: int = 0) -> Any:
        return json.loads(self.request(node or self.leader(), "/status?key=cdc")[1])


class Webhook:
    """Responds with `status`, and keeps the batches that it accepts.

    A body above `bytes_max` gets 413, and a path in `redirects` gets its status and location.
    """

    def __init__(self, cleanup: unittest.TestCase, tls: ssl.SSLContext | None = None) -> None:
        self.status = 200
        self.bytes_max = 2**40
        self.redirects: dict[str, tuple[int, str]] = {}
        self.saw_certificate = False
        self.attempts = 0
        self.batches: list[Json] = []
        self.last_request = ("", "")
        webhook = self

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"]))
                batch = json.loads(body)
                status, location = webhook.redirects.get(self.path, (webhook.status, ""))
                if len(body) > webhook.bytes_max:
                    status = 413
                webhook.saw_certificate = bool(tls and self.connection.getpeercert())
                webhook.last_request = (self.path, self.headers.get("Authorization", ""))
                webhook.attempts += 1
                if status < 300:
                    webhook.batches.append(batch)
                self.send_response(status)
                if location:
                    self.send_header("Location", location)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *arguments: object, **named: object) -> None:
                pass

        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
        cleanup.addCleanup(server.server_close)
        cleanup.addCleanup(server.shutdown)
        self.address = f"127.0.0.1:{server.server_port}"

    def groups(self) -> list[Json]:
        """Without repetitions, in the order of their first arrival."""
        return list(
            {
                (group["index"], group.get("part", 0)): group
                for batch in list(self.batches)
                for group in batch["payload"]
            }.values()
        )

    def wait_for(self, index: int) -> None:
        wait_for_data(
            lambda: any(group["index"] == index and "more" not in group for group in self.groups()),
            f"the webhook to receive index {index}",
        )
