"""Credits refunds, and continues with the open ones when it is started again.

Bug: a crash between the credit and the note that it is done credits a refund twice.
Correction: both are one transaction. With --check, the program only checks the balance.
"""
import sys

from db import FIXED, execute, value

if "--check" in sys.argv:
    balance = value("SELECT balance FROM account")
    sys.exit(0 if balance == 60 else f"60 was refunded, but the balance is {balance}")

execute("CREATE TABLE IF NOT EXISTS account AS SELECT 0 AS balance",
        "CREATE TABLE IF NOT EXISTS refunds AS "
        "SELECT column1 AS amount, 0 AS done FROM (VALUES (10), (20), (30))")
while amount := value("SELECT amount FROM refunds WHERE NOT done"):
    credit = ["UPDATE account SET balance = balance + ?", amount]
    note = ["UPDATE refunds SET done = 1 WHERE amount = ?", amount]
    if FIXED:
        execute(credit, note)
    else:
        execute(credit)
        execute(note)
