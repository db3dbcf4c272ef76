"""An ordinary SQLite program, without retry code, that makes 100 transfers.

Between the debit and the credit of the 50th, it kills the process whose ID is its argument. The
README runs it under `lockstep run`, and names the cluster's leader.
"""
import os
import signal
import sqlite3
import sys

victim = int(sys.argv[1])
db = sqlite3.connect("build/bank.db")
with db:
    db.execute("CREATE TABLE IF NOT EXISTS bank (name TEXT PRIMARY KEY, balance INTEGER)")
    db.execute("REPLACE INTO bank VALUES ('checking', 1000), ('savings', 0)")

for transfer in range(1, 101):
    with db:
        db.execute("UPDATE bank SET balance = balance - 3 WHERE name = 'checking'")
        if transfer == 50:
            os.kill(victim, signal.SIGKILL)
        db.execute("UPDATE bank SET balance = balance + 3 WHERE name = 'savings'")

balances = dict(db.execute("SELECT name, balance FROM bank ORDER BY name"))
print(balances, "sum:", sum(balances.values()))
