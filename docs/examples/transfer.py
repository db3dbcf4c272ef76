#!/usr/bin/env python3
"""Moves money between two accounts, and checks the balances.

  transfer.py            retries blindly, which is a bug
  transfer.py --fixed    sends an Idempotency-Key, so that a retry is safe

LOCKSTEP_URL names a node of the cluster. The table `accounts` is replaced.
"""
import json
import os
import sys
import time
import urllib.request
from typing import Any

URL = os.environ.get("LOCKSTEP_URL", "http://localhost:4001")
FIXED = "--fixed" in sys.argv
TRANSFERS = 10


def request(path: str, statements: list[Any]) -> list[Any]:
    """Sends the statements until the cluster returns their results."""
    headers = {"Content-Type": "application/json"}
    if FIXED and "execute" in path:
        # One key for all attempts: the cluster executes the request at most once.
        headers["Idempotency-Key"] = os.urandom(16).hex()
    message = urllib.request.Request(URL + path, json.dumps(statements).encode(), headers)
    for attempt in range(12):
        try:
            with urllib.request.urlopen(message, timeout=30) as response:
                body = json.load(response)
            if "error" not in body:
                return list(body["results"])
        except OSError:
            pass  # A broken connection or a 503. Was the request executed?
        time.sleep(0.002 * 2**attempt)
    sys.exit(f"{URL} is unavailable")


def execute(*statements: Any) -> None:
    for result in request("/db/execute?transaction", list(statements)):
        if "error" in result:
            sys.exit(result["error"])


def transfer(source: str, target: str, amount: int) -> None:
    execute(["UPDATE accounts SET balance = balance - ? WHERE name = ?", amount, source],
            ["UPDATE accounts SET balance = balance + ? WHERE name = ?", amount, target])


def main() -> None:
    execute("DROP TABLE IF EXISTS accounts",
            "CREATE TABLE accounts (name TEXT PRIMARY KEY, balance INTEGER NOT NULL)",
            "INSERT INTO accounts VALUES ('checking', 100), ('savings', 0)")
    amounts = range(1, TRANSFERS + 1)
    for amount in amounts:
        transfer("checking", "savings", amount)
    [result] = request("/db/query?level=linearizable",
                       ["SELECT balance FROM accounts WHERE name = 'savings'"])
    [[savings]] = result["values"]
    if savings != sum(amounts):
        sys.exit(f"savings has {savings}, but {sum(amounts)} was transferred")
    print(f"savings has {savings}")


if __name__ == "__main__":
    main()
