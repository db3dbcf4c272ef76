"""Workers store orders with random tokens, and poll an empty table in a write transaction.

The arguments are the number of workers, the number of orders of each, and for the SQLite library
the database's path. The program prints "retry" whenever it runs a transaction again.
"""
import importlib
import os
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

WORKERS, ORDERS = int(sys.argv[1]), int(sys.argv[2])
PATH = sys.argv[3] if len(sys.argv) > 3 else ""
driver = importlib.import_module("sqlite3" if PATH else "lockstep")
Retryable = driver.OperationalError if PATH else driver.RetryableError


def connect() -> Any:
    return driver.connect(PATH or os.environ["LOCKSTEP_URLS"], isolation_level=None, timeout=600)


def in_transaction(db: Any, work: Callable[[], Any]) -> Any:
    while True:
        try:
            db.execute("BEGIN IMMEDIATE")
            result = work()
            db.execute("COMMIT")
            return result
        except Retryable:
            print("retry", flush=True)
            db.rollback()


def place_orders(worker: int) -> list[Any]:
    db = connect()

    def order() -> Any:
        [row] = db.execute("INSERT INTO orders VALUES (?, random() || strftime(' %f')) RETURNING *",
                           [worker])
        db.execute("UPDATE total SET n = n + 1")
        return row

    db.execute(f"SELECT n + {worker} FROM total").fetchall()  # This tells the workers apart.
    rows = []
    for _ in range(ORDERS):
        rows.append(in_transaction(db, order))
        in_transaction(db, lambda: db.execute("DELETE FROM jobs WHERE job"))
    return rows


main = connect()
main.executescript("CREATE TABLE orders (worker, token); CREATE TABLE jobs (job);"
                   "CREATE TABLE total AS SELECT 0 AS n")
seen: list[Any] = sum(ThreadPoolExecutor(WORKERS).map(place_orders, range(WORKERS)), [])
assert sorted(main.execute("SELECT * FROM orders")) == sorted(seen)
assert main.execute("SELECT n FROM total").fetchall() == [(WORKERS * ORDERS,)]
