"""The transactions of serial_order_test, whose results depend on the order of keys and commits.

A program is a function of its arguments and of the results that it gets, so it runs unchanged on
Lockstep and on plain SQLite. `name` is unique to the attempt, and `number` is from 1 to 99.
"""
from collections.abc import Callable
from typing import Any, NamedTuple

Row = tuple[Any, ...]


class Result(NamedTuple):
    """What a client sees of a statement. `key` is the last rowid, and is set only for an INSERT."""
    rows: list[Row]
    rowcount: int = -1
    key: int | None = None
    error: str = ""


Run = Callable[..., Result]  # Takes a statement and its parameters.
Program = Callable[[Run, str, int], None]

SCHEMA = (
    "CREATE TABLE commits(position INTEGER PRIMARY KEY, name TEXT) WITHOUT ROWID",
    "CREATE TABLE ledger(id INTEGER PRIMARY KEY AUTOINCREMENT, amount, balance)",
    "CREATE TABLE accounts(id INTEGER PRIMARY KEY, balance, version)",
    "CREATE TABLE history(id INTEGER PRIMARY KEY, account, old_balance, new_balance)",
    "CREATE TABLE orders(id INTEGER PRIMARY KEY, name)",
    "CREATE TABLE items(id INTEGER PRIMARY KEY, order_id REFERENCES orders, name)",
    "CREATE TABLE jobs(id INTEGER PRIMARY KEY, name)",
    "CREATE TABLE finished(id INTEGER PRIMARY KEY, job, worker)",
    "CREATE TABLE reports(id INTEGER PRIMARY KEY, name, value)",
    "CREATE TABLE seats(id INTEGER PRIMARY KEY, seat UNIQUE, name)",
    "CREATE INDEX items_order ON items(order_id)",
    "CREATE TRIGGER keep_history AFTER UPDATE ON accounts BEGIN INSERT INTO "
    "history(account, old_balance, new_balance) VALUES(new.id, old.balance, new.balance); END",
    "INSERT INTO ledger VALUES(1, 0, 0)",
    "INSERT INTO accounts VALUES(0, 0, 0), (1, 0, 0), (2, 0, 0)",
)
TABLES = ("commits", "ledger", "accounts", "history", "orders", "items", "jobs", "finished",
          "reports", "seats", "sqlite_sequence")


def deposit(run: Run, name: str, number: int) -> None:
    run("INSERT INTO ledger(amount, balance) "
        "SELECT ?, balance + ? FROM ledger ORDER BY id DESC LIMIT 1", number, number)


def read_and_deposit(run: Run, name: str, number: int) -> None:
    (balance,), = run("SELECT balance FROM ledger ORDER BY id DESC LIMIT 1").rows
    run("INSERT INTO ledger(amount, balance) VALUES(?, ?) RETURNING id", number, balance + number)


def place_order(run: Run, name: str, number: int) -> None:
    order = run("INSERT INTO orders(name) VALUES(?)", name).key
    run("INSERT INTO items(order_id, name) SELECT max(id), ? FROM orders", name)
    run("SELECT id, name FROM items WHERE order_id = ? ORDER BY id", order)


def credit(run: Run, name: str, number: int) -> None:
    """The client sees neither the balance nor the key that the trigger generates."""
    run("UPDATE accounts SET balance = balance + ?, version = version + 1 WHERE id = ?",
        number, number % 3)


def credit_optimistically(run: Run, name: str, number: int) -> None:
    """An odd `number` gives the previous version, as a client with an outdated copy would."""
    (balance, version), = run("SELECT balance, version FROM accounts WHERE id = ?", number % 3).rows
    if not run("UPDATE accounts SET balance = ?, version = version + 1 "
               "WHERE id = ? AND version = ?",
               balance + number, number % 3, version - number % 2).rowcount:
        run("INSERT INTO reports(name, value) VALUES(?, 'outdated')", name)


def add_job(run: Run, name: str, number: int) -> None:
    job = run("INSERT INTO jobs(name) VALUES(?)", name).key
    run("SELECT count(*) FROM jobs WHERE id < ?", job)


def take_job(run: Run, name: str, number: int) -> None:
    """The queue often becomes empty, and SQLite then uses its keys again."""
    for job, in run("DELETE FROM jobs WHERE id = (SELECT min(id) FROM jobs) RETURNING name").rows:
        run("INSERT INTO finished(job, worker) VALUES(?, ?)", job, name)


def report(run: Run, name: str, number: int) -> None:
    """Reads one table and writes another."""
    table = ("ledger", "history", "orders", "finished")[number % 4]
    (newest,), = run(f"SELECT max(id) FROM {table}").rows
    run("INSERT INTO reports(name, value) VALUES(?, ?)", name, newest)


def toggle_seat(run: Run, name: str, number: int) -> None:
    """Decides by a constraint error, and undoes an insert with a savepoint."""
    run("SAVEPOINT booking")
    run("INSERT INTO reports(name, value) VALUES(?, 'booked')", name)
    if run("INSERT INTO seats(seat, name) VALUES(?, ?)", number % 5, name).error:
        run("ROLLBACK TO booking")
        run("DELETE FROM seats WHERE seat = ?", number % 5)


PROGRAMS: tuple[Program, ...] = (deposit, read_and_deposit, place_order, credit,
                                 credit_optimistically, add_job, take_job, report, toggle_seat)
