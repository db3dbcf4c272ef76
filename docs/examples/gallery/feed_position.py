"""Consumes the change feed, and writes one receipt for each order. It needs --cdc-config feed.

Bug: it saves its position before the receipt, so a crash between the two skips an order for good.
Correction: the position and the receipt are one transaction.
"""
import json
import socket
import sys
from collections.abc import Iterator
from typing import Any

from db import FIXED, HOST, PORT, execute, value

ORDERS = 6


def commits(since: int) -> Iterator[Any]:
    """Yields the commits after the index `since`, and resumes whenever the feed breaks."""
    while True:
        try:
            with socket.socket() as connection:
                connection.connect((HOST, int(PORT)))
                connection.sendall(f"GET /db/changes?since={since} HTTP/1.0\r\n\r\n".encode())
                for line in connection.makefile("rb"):
                    commit = json.loads(line) if line.startswith(b"{") else {}
                    if commit.get("index", 0) > since:
                        since = commit["index"]
                        yield commit
        except (OSError, ValueError):
            pass


def consume(commit: Any) -> None:
    receipts = [["INSERT INTO receipts VALUES (?)", event["after"]["id"]]
                for event in commit["events"]
                if event["op"] == "INSERT" and event["table"] == "orders"]
    if not receipts:
        return
    save_position = ["UPDATE consumer SET position = ?", commit["index"]]
    if FIXED:
        execute(save_position, *receipts)
    else:
        execute(save_position)
        execute(*receipts)


def main() -> None:
    execute("CREATE TABLE IF NOT EXISTS orders (id INTEGER PRIMARY KEY)",
            "CREATE TABLE IF NOT EXISTS receipts (order_id INTEGER)",
            "CREATE TABLE IF NOT EXISTS consumer AS SELECT 0 AS position")
    for order in range(value("SELECT count(*) FROM orders"), ORDERS):
        execute(["INSERT OR IGNORE INTO orders VALUES (?)", order])
    position = value("SELECT position FROM consumer")
    newest = value("SELECT max(entry) FROM sqlite_lockstep_changes")
    for commit in commits(position):
        consume(commit)
        if commit["index"] >= newest:
            break
    receipts = value("SELECT count(*) FROM receipts")
    if receipts != ORDERS:
        sys.exit(f"{ORDERS} orders have {receipts} receipts")


if __name__ == "__main__":
    main()
