"""Inserts rows, and waits for each to come back as a change. features_test runs it by seed.

  change_consumer.py poll | long-poll | stream
  change_consumer.py webhook | naive-webhook PORT

The naive webhook does not skip duplicates.
"""
import http.client
import json
import os
import sys
import time
from collections.abc import Iterator
from contextlib import closing
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

from simulated import call, connect

KIND = sys.argv[1]
URL = os.environ["LOCKSTEP_URL"]
ROWS = 10


def write(sql: str) -> None:
    while True:
        with closing(connect(URL)) as connection:
            status, body = call(connection, "/db/execute", [sql], key=sql)
        if status == 200 and "error" not in body:
            return


def from_feed() -> Iterator[Any]:
    since = 0
    while True:
        try:
            with closing(connect(URL)) as connection:
                follow = "false" if KIND == "poll" else "true"
                connection.request("GET", f"/db/changes?since={since}&follow={follow}")
                with connection.getresponse() as response:
                    for commit in map(json.loads, response if response.status == 200 else []):
                        if commit.get("events"):
                            since = commit["index"]
                            yield commit
                            if KIND == "long-poll":
                                break
        except (OSError, http.client.HTTPException):
            time.sleep(0.001)


def from_webhook() -> Iterator[Any]:
    received: list[Any] = []

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            received.extend(body["payload"])
            write(f"CREATE TABLE IF NOT EXISTS seen_{received[-1]['index']} (v)")
            self.send_response(200)
            self.end_headers()

    since = 0
    with HTTPServer(("127.0.0.1", int(sys.argv[2])), Handler) as server:
        while True:
            server.handle_request()
            while received:
                commit = received.pop(0)
                if commit["index"] > since or KIND == "naive-webhook":
                    since = commit["index"]
                    yield commit


def main() -> None:
    commits = from_webhook() if KIND.endswith("webhook") else from_feed()
    values = (event["after"]["v"] for commit in commits for event in commit["events"]
              if event["op"] == "INSERT")
    write("CREATE TABLE t (v)")
    for row in range(ROWS):
        write(f"INSERT INTO t VALUES ({row})")
        if (value := next(values)) != row:
            sys.exit(f"expected row {row}, but got {value}")


if __name__ == "__main__":
    main()
