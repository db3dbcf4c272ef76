"""One client makes transfers, with the mistake that the argument names, or with "none"."""
import os
import sys

import lockstep  # type: ignore[import]

MISTAKE = sys.argv[1]
TRANSFERS = 3
db = lockstep.connect(os.environ["LOCKSTEP_URLS"])
receipts: list[int] = []


def attempt_transfer(number: int, order: dict[str, int]) -> None:
    db.execute("BEGIN")
    if MISTAKE != "changed_object":
        order = dict(order)
    order["amount"] += 1  # The fee.
    [(balance,)] = db.execute("SELECT balance FROM account")
    db.execute("UPDATE account SET balance = ?", [balance - order["amount"]])
    if MISTAKE == "growing_list":
        receipts.append(number)
    try:
        db.commit()
    except lockstep.RetryableError:
        if MISTAKE != "ignored_commit":
            raise
        db.rollback()
    if MISTAKE != "growing_list":
        receipts.append(number)


def transfer(number: int) -> None:
    order = {"amount": 9}
    for _ in range(0 if MISTAKE == "no_retry" else 3):
        try:
            return attempt_transfer(number, order)
        except lockstep.RetryableError:
            db.rollback()
    return attempt_transfer(number, order)


db.execute("CREATE TABLE account AS SELECT 100 AS balance")
for each in range(TRANSFERS):
    transfer(each)
assert receipts == list(range(TRANSFERS)), receipts
assert db.execute("SELECT balance FROM account").fetchall() == [(100 - 10 * TRANSFERS,)]
