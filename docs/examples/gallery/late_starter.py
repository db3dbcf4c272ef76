"""Two customers book the last seat. The second one takes a moment to decide.

Bug: each checks that the seat is free, and then books it.
Correction: the statement that books also checks.
"""
import sys
import time

from db import FIXED, execute, run_workers, value


def book(customer: int) -> None:
    if customer == 2:
        time.sleep(0.2)
    if value("SELECT count(*) FROM bookings") > 0:
        return
    condition = " WHERE NOT EXISTS (SELECT 1 FROM bookings)" if FIXED else ""
    execute(["INSERT INTO bookings SELECT ?" + condition, customer])


execute("CREATE TABLE bookings (customer INTEGER)")
run_workers(2, book)
bookings = value("SELECT count(*) FROM bookings")
if bookings != 1:
    sys.exit(f"one seat has {bookings} bookings")
