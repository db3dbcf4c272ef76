"""A reader fills a cache from the database, and a writer clears it after each update.

Bug: a late response puts the old price into the cache after the writer has cleared it.
Correction: the reader stores a price only if the cache was not cleared since its request began.
"""
import sys
import threading

from db import FIXED, execute, run_workers, value

cache: dict[str, int] = {}
clearings = 0
lock = threading.Lock()


def get_price() -> int:
    with lock:
        if "price" in cache:
            return cache["price"]
        clearings_before = clearings
    price: int = value("SELECT price FROM products WHERE id = 1")
    with lock:
        if not FIXED or clearings == clearings_before:
            cache["price"] = price
    return price


def set_price(price: int) -> None:
    global clearings
    execute(["UPDATE products SET price = ? WHERE id = 1", price])
    with lock:
        cache.clear()
        clearings += 1


def work(worker: int) -> None:
    if worker == 1:
        get_price()
    else:
        set_price(12)


execute("CREATE TABLE products (id INTEGER PRIMARY KEY, price INTEGER)",
        "INSERT INTO products VALUES (1, 10)")
run_workers(2, work)
if (served := get_price()) != 12:
    sys.exit(f"the price is 12, but the cache serves {served}")
