"""Two workers pay invoices. A lease of 30 seconds lets only one of them work at a time.

Bug: a worker that stands still for longer continues although the other has taken the lease.
Correction: the statement that pays also checks the lease.
"""
import sys

from db import FIXED, execute, run_workers, value

INVOICES = 3


def work(worker: int) -> None:
    while True:
        if not execute(["UPDATE lease SET owner = ?, ends = unixepoch() + 30 "
                        "WHERE ends < unixepoch()", worker]):
            continue
        invoice = value("SELECT coalesce(max(invoice), 0) + 1 FROM payments")
        if invoice <= INVOICES and FIXED:
            execute(["INSERT INTO payments SELECT ? FROM lease WHERE owner = ?", invoice, worker])
        elif invoice <= INVOICES:
            execute(["INSERT INTO payments VALUES (?)", invoice])
        execute(["UPDATE lease SET ends = 0 WHERE owner = ?", worker])
        if invoice > INVOICES:
            return


execute("CREATE TABLE payments (invoice INTEGER)",
        "CREATE TABLE lease (owner INTEGER, ends INTEGER)", "INSERT INTO lease VALUES (0, 0)")
run_workers(2, work)
payments = value("SELECT count(*) FROM payments")
if payments != INVOICES:
    sys.exit(f"{INVOICES} invoices got {payments} payments")
