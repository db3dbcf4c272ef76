"""Two workers take orders from one stock.

Bug: each reads the stock and writes back a smaller number, which can undo the other's write.
Correction: the write succeeds only if the stock is still what was read.
"""
import sys

from db import FIXED, execute, run_workers, value

STOCK = 100
ORDERS = 3


def take_order() -> bool:
    count = value("SELECT count FROM stock")
    if FIXED:
        return execute(["UPDATE stock SET count = ? WHERE count = ?", count - 1, count]) == 1
    execute(["UPDATE stock SET count = ?", count - 1])
    return True


def work(_: int) -> None:
    taken = 0
    while taken < ORDERS:
        taken += take_order()


execute("CREATE TABLE stock (count INTEGER)", ["INSERT INTO stock VALUES (?)", STOCK])
run_workers(2, work)
left = value("SELECT count FROM stock")
if left != STOCK - 2 * ORDERS:
    sys.exit(f"{2 * ORDERS} of {STOCK} were sold, but {left} are left")
