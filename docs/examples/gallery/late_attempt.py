"""Moves orders through their states, and retries each write after a timeout.

Bug: setting a state twice seems harmless, so the write has no idempotency key. But a first attempt
that arrives late sets an order back.
Correction: all attempts of a write have one key.
"""
import sys

from db import FIXED, execute, value

execute("CREATE TABLE orders (id INTEGER PRIMARY KEY, state TEXT)",
        "INSERT INTO orders VALUES (1, 'new'), (2, 'new'), (3, 'new')", timeout=0.3)
for order in 1, 2, 3:
    for state in "paid", "shipped", "delivered":
        execute(["UPDATE orders SET state = ? WHERE id = ?", state, order], keyed=FIXED,
                timeout=0.3)
state = value("SELECT state FROM orders WHERE state != 'delivered'")
if state:
    sys.exit(f"every order was delivered, but one is {state}")
