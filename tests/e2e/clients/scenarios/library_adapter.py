"""Lets the scenarios use Python's own sqlite3 module under `lockstep run`.

usage: library_adapter.py LOCKSTEP PATH [OPTIONS]
adapters.py describes the protocol. The library reads its settings when it is loaded, so the process
replaces itself to connect with other OPTIONS than it has.
"""
import json
import os
import signal
import sqlite3
import sys
import threading
import time
from typing import Any

CODES = {sqlite3.SQLITE_IOERR: "OUTCOME_UNKNOWN", sqlite3.SQLITE_CANTOPEN: "WRONG_CLUSTER"}
KINDS = {sqlite3.SQLITE_IOERR: "unknown", sqlite3.SQLITE_BUSY: "retryable",
         sqlite3.SQLITE_INTERRUPT: "cancelled"}
ATTEMPTS_BEFORE_LOCKING = 2


def describe(error: sqlite3.Error) -> dict[str, str]:
    """Takes the kind from SQLite's result code alone, as a program would."""
    primary = error.sqlite_errorcode & 0xff
    name = "_".join(error.sqlite_errorname.split("_")[:2])
    return {"kind": KINDS.get(primary, "error"), "code": CODES.get(primary, name),
            "message": str(error)}


class Commands:
    db: sqlite3.Connection

    def __init__(self, lockstep: str, path: str, options: str = "{}") -> None:
        self._lockstep, self._path = lockstep, path
        self.options: dict[str, Any] = json.loads(options)

    def connect(self, options: dict[str, Any]) -> None:
        if options != self.options:
            addresses = ("{addresses}?timeout={timeout}s&node_timeout={node_timeout}s"
                         "&foreign_keys={foreign_keys:d}"
                         "&prefer_first={prefer_first:d}").format_map(options)
            os.execl(self._lockstep, self._lockstep, "run", f"--database={self._path}={addresses}",
                     "--", sys.executable, "-SB", __file__, self._lockstep, self._path,
                     json.dumps(options))
        self.db = sqlite3.connect(self._path)
        self.db.isolation_level = "" if options["implicit_begin"] else None

    def interrupt_at_signals(self) -> None:
        while signal.sigwait([signal.SIGINT]):
            self.db.interrupt()

    def close(self, _: str) -> None:
        self.db.close()

    def autocommit(self, attribute: str) -> None:
        # Python has the attribute `autocommit` from 3.12 on.
        if attribute == "autocommit" and hasattr(self.db, attribute):
            setattr(self.db, attribute, True)
        else:
            self.db.isolation_level = None

    def sql(self, sql: str) -> object:
        return self.db.execute(sql).fetchall()

    def key(self, sql: str) -> object:
        return self.db.execute(sql).lastrowid

    def script(self, script: str) -> None:
        self.db.executescript(script)

    def begin(self, _: str) -> None:
        self.db.execute("BEGIN")

    def commit(self, _: str) -> None:
        self.db.commit()

    def rollback(self, _: str) -> None:
        self.db.rollback()

    def transaction(self, statements: list[str]) -> None:
        """SQLite's API has no retry loop, so this is the one that a program would write."""
        deadline, attempts = time.monotonic() + self.options["timeout"], 0
        while True:
            try:
                with self.db:
                    self.sql("BEGIN" if attempts < ATTEMPTS_BEFORE_LOCKING else "BEGIN EXCLUSIVE")
                    for sql in statements:
                        self.sql(sql)
                return
            except sqlite3.Error as error:
                if describe(error)["kind"] != "retryable" or time.monotonic() > deadline:
                    raise
            attempts += 1

    batch = retry = transaction

    def respond(self, name: str, argument: object) -> None:
        try:
            reply = {"value": getattr(self, name)(argument)}
        except sqlite3.Error as error:
            reply = describe(error)
        print(json.dumps(reply), flush=True)


def main() -> None:
    commands = Commands(*sys.argv[1:])
    # Python would run a signal handler only after SQLite has returned.
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])
    threading.Thread(target=commands.interrupt_at_signals, daemon=True).start()
    if commands.options:
        commands.respond("connect", commands.options)
    for line in sys.stdin:
        commands.respond(*json.loads(line))


if __name__ == "__main__":
    main()
