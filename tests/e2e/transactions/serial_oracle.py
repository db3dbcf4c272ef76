"""Judges a history of serial_order_test by running its commits again on Python's own SQLite.

The oracle takes only the order of the commits from Lockstep. The last statement of each transaction
appends the attempt's name to the table `commits`. That statement generates no key and returns
nothing that depends on other transactions, so it does not keep a stalled one from continuing.
"""
import math
import sqlite3
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import dataclass, field
from itertools import zip_longest
from typing import Any, Literal

from serial_programs import SCHEMA, TABLES, Program, Result, Row
from verdicts import WrongData

Tables = dict[str, list[Row]]
Step = tuple[str, Row, Result]  # A statement, its parameters and its result.

APPEND_COMMIT = "INSERT INTO commits SELECT coalesce(max(position), 0) + 1, ? FROM commits"


class Difference(WrongData):
    """The history breaks a promise."""


@dataclass
class Attempt:
    """One run of a program. `began` and `ended` are times of the test's own clock."""
    name: str
    program: Program
    number: int
    begin: str = "BEGIN"
    outcome: Literal["acknowledged", "refused", "unknown"] = "unknown"
    began: float = 0
    ended: float = math.inf
    steps: list[Step] = field(default_factory=list)

    def run(self, db: Any, before_statement: Callable[[], None] = lambda: None) -> None:
        """Runs all but the COMMIT on a connection of either module, and records the results."""
        def run(sql: str, *parameters: object) -> Result:
            before_statement()
            try:
                cursor = db.execute(sql, parameters)
                rows = cursor.fetchall()
                has_key = sql.startswith("INSERT") and sql != APPEND_COMMIT
                result = Result(rows, cursor.rowcount, cursor.lastrowid if has_key else None)
            except db.IntegrityError as error:
                result = Result([], error=str(error))
            self.steps.append((sql, parameters, result))
            return result
        db.execute(self.begin)
        self.program(run, self.name, self.number)
        run(APPEND_COMMIT, self.name)


def new_database() -> sqlite3.Connection:
    db = sqlite3.connect(":memory:", isolation_level=None)
    db.executescript(";".join(SCHEMA))
    return db


def read_tables(db: Any) -> Tables:
    return {table: db.execute(f"SELECT * FROM {table} ORDER BY 1").fetchall() for table in TABLES}


def compare(what: str, found: Sequence[object], expected: Sequence[object]) -> None:
    for ours, theirs in zip_longest(found, expected):
        if ours != theirs:
            raise Difference(f"{what}:\n  found    {ours}\n  expected {theirs}")


def committed_in_order(attempts: Sequence[Attempt], tables: Tables) -> list[Attempt]:
    """Checks each attempt's outcome, and that the order of the commits agrees with real time."""
    stored = Counter(name for _, name in tables["commits"])
    by_name = {attempt.name: attempt for attempt in attempts}
    allowed = {"acknowledged": [1], "refused": [0], "unknown": [0, 1]}
    for attempt in attempts:
        if stored[attempt.name] not in allowed[attempt.outcome]:
            raise Difference(f"the {attempt.outcome} commit {attempt.name} is stored "
                             f"{stored[attempt.name]} times")
    order = [by_name[name] for _, name in tables["commits"]]
    latest_begin = -math.inf
    for attempt in order:
        if attempt.ended < latest_begin:
            raise Difference(f"{attempt.name} was acknowledged before an earlier commit began")
        latest_begin = max(latest_begin, attempt.began)
    return order


def check_serial(attempts: Sequence[Attempt], tables: Tables) -> None:
    """The promise of the default mode: all results and rows are those of plain SQLite."""
    with closing(new_database()) as db:
        for position, attempt in enumerate(committed_in_order(attempts, tables), 1):
            replay = Attempt(attempt.name, attempt.program, attempt.number)
            replay.run(db)
            db.commit()
            compare(f"a result of commit {position} ({attempt.name}, {attempt.begin}) differs from "
                    "SQLite's", attempt.steps, replay.steps)
        for table, rows in read_tables(db).items():
            compare(f"a row of {table} differs from SQLite's", tables[table], rows)


def check_concurrent(attempts: Sequence[Attempt], tables: Tables) -> None:
    """Checks consequences of concurrent mode's promise that hold whichever keys were generated."""
    committed_in_order(attempts, tables)
    balance = 0
    for key, amount, stored in tables["ledger"]:
        balance += amount
        compare(f"the balance of ledger row {key} is wrong", [stored], [balance])
    for account, balance, _ in tables["accounts"]:
        changes = [row[2:] for row in tables["history"] if row[1] == account]
        compare(f"the history of account {account} is not a chain",
                [old for old, _ in changes] + [balance], [0] + [new for _, new in changes])
    compare("an item does not belong to its own order",
            sorted(row[1:] for row in tables["items"]), tables["orders"])
