"""A program without retry code that repeats one shape of transaction. workers.py has its protocol.

Usage: worker.py library|python DATABASE SHAPE PAUSE THINK. The first uses Python's sqlite3, and the
second Lockstep's client. go_worker/main.go must run the same statements.
"""
import importlib
import json
import os
import random
import select
import sqlite3
import sys
import time
from typing import Any

Event = dict[str, Any]
PROGRAM, DATABASE, SHAPE = sys.argv[1:4]
PAUSE, THINK = map(float, sys.argv[4:6])
DRIVER: Any = importlib.import_module("sqlite3" if PROGRAM == "library" else "lockstep")


class Transaction:
    """Has a method for each shape, which notes in `event` what the database has returned."""

    def __init__(self, connection: Any, event: Event) -> None:
        self._connection, self._event = connection, event

    def _run(self, sql: str, *values: object) -> Any:
        return self._connection.execute(sql, values).fetchall()

    def _pause(self) -> None:
        if PAUSE:
            time.sleep(random.uniform(0, PAUSE))

    def auto(self, columns: str = "id") -> None:
        self._event["order"] = self._run(
            f"INSERT INTO orders(token) VALUES (?) RETURNING {columns}", self._event["token"])[0]

    def insert(self, columns: str = "id") -> None:
        self._run("BEGIN IMMEDIATE")
        self.auto(columns)
        self._pause()
        self._run("INSERT INTO jobs(order_id, token) VALUES (?, ?)", self._event["order"][0],
                  self._event["token"])
        self._run("COMMIT")

    def stamped(self) -> None:
        self.insert("id, made, code")

    def counter(self, begin: str = "BEGIN IMMEDIATE", name: str = "shared") -> None:
        self._run(begin)
        count = self._run("SELECT n FROM counters WHERE name = ?", name)[0][0]
        self._run("UPDATE counters SET n = ? WHERE name = ?", count + 1, name)
        self.auto()
        self._pause()
        self._run("COMMIT")

    def deferred(self) -> None:
        self.counter("BEGIN", "deferred")

    def contended(self) -> None:
        self.counter("BEGIN")

    def blind(self) -> None:
        """Returns the same results when it is repeated after its commit."""
        self._run("BEGIN IMMEDIATE")
        self._run("UPDATE counters SET n = n + 1 WHERE name = 'shared'")
        self._pause()
        self._run("COMMIT")

    def report(self, sql: str = "SELECT max(id) FROM orders") -> None:
        self._run("BEGIN")
        first = self._run(sql)
        self._pause()
        self._event["is_torn"] = self._run(sql) != first
        self._run("COMMIT")

    def lookup(self) -> None:
        self.report("SELECT n FROM counters WHERE name = 'fixed'")

    def poll(self) -> None:
        self._run("BEGIN IMMEDIATE")
        self._run("SELECT id FROM queue LIMIT 3")
        self._run("COMMIT")


def is_unknown(error: sqlite3.Error) -> bool:
    if PROGRAM == "library":
        return error.sqlite_errorcode & 0xff == sqlite3.SQLITE_IOERR
    return isinstance(error, DRIVER.OutcomeUnknownError)


def run_round(prefix: str) -> None:
    connection = DRIVER.connect(DATABASE, isolation_level=None)
    connection.execute("PRAGMA foreign_keys = ON")
    connection.execute("SELECT 1 FROM counters").fetchall()
    print(flush=True)
    events: list[Event] = []
    while not select.select([0], [], [], random.uniform(0, THINK))[0]:
        event: Event = {"token": f"{prefix}-{len(events)}"}
        began = time.monotonic()
        try:
            getattr(Transaction(connection, event), SHAPE)()
        except sqlite3.Error as error:
            event |= {"error": str(error), "is_unknown": is_unknown(error)}
            connection.rollback()
        events.append(event | {"seconds": time.monotonic() - began})
    os.read(0, 1)
    connection.close()
    print(json.dumps(events), flush=True)


def main() -> None:
    # A child is as new to the cluster as a new process, and costs far less to start.
    while prefix := os.read(0, 100).decode().strip():
        if os.fork() == 0:
            run_round(prefix)
            os._exit(0)
        if os.wait()[1] != 0:
            sys.exit(1)


if __name__ == "__main__":
    main()
