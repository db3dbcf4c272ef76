"""Lets the scenarios use the blocking Python client. adapters.py describes the protocol."""
# mypy: disable-error-code="import"
import json
import logging
import signal
import sys
from typing import Any

import lockstep
from lockstep._cluster import _make_cluster

logging.disable()


def connect_options(options: dict[str, Any]) -> dict[str, Any]:
    _make_cluster.cache_clear()  # The process must forget the nodes of earlier scenarios.
    return {"hosts": options["addresses"], "timeout": options["timeout"],
            "node_timeout": options["node_timeout"], "prefer_first": options["prefer_first"],
            "isolation_level": "" if options["implicit_begin"] else None}


def autocommit_value(attribute: str) -> bool | None:
    return {"autocommit": True, "isolation_level": None}[attribute]


def describe(error: BaseException) -> dict[str, str]:
    kind = ("cancelled" if not isinstance(error, lockstep.Error)
            else "unknown" if isinstance(error, lockstep.OutcomeUnknownError)
            else "retryable" if lockstep.is_retryable(error) else "error")
    return {"kind": kind, "code": getattr(error, "code", "") or "", "message": str(error)}


class Commands:
    db: Any

    def connect(self, options: dict[str, Any]) -> None:
        self.db = lockstep.connect(**connect_options(options))

    def close(self, _: str) -> None:
        self.db.close()

    def autocommit(self, attribute: str) -> None:
        setattr(self.db, attribute, autocommit_value(attribute))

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
        lockstep.run_transaction(self.db, lambda _: [self.sql(sql) for sql in statements])

    batch = transaction

    def retry(self, statements: list[str]) -> None:
        def attempt() -> None:
            with self.db:
                for sql in "BEGIN", *statements:
                    self.sql(sql)
        lockstep.retry(attempt)


def main() -> None:
    signal.signal(signal.SIGINT, signal.default_int_handler)
    commands = Commands()
    for line in sys.stdin:
        name, argument = json.loads(line)
        try:
            reply = {"value": getattr(commands, name)(argument)}
        except (lockstep.Error, KeyboardInterrupt) as error:
            reply = describe(error)
        print(json.dumps(reply), flush=True)


if __name__ == "__main__":
    main()
