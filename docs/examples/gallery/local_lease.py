"""Two workers add to a total under a lease of half a second, which they measure with time.time().

Bug: a worker checks its lease before it writes, but may stand still between the two.
Correction: each lease has a fencing token, and the statement that writes checks it.
"""
import sys
import time

from db import FIXED, execute, run_workers, value

LEASE_SECONDS = 0.5
# A worker that polled until the lease expired would send a different number of requests in each
# run, so its failures might not replay.
ATTEMPTS = 4
successful_workers: list[int] = []


def add_one(token: str) -> bool:
    now = time.time()
    if not execute(["UPDATE lease SET token = ?, ends = ? WHERE ends < ?",
                    token, now + LEASE_SECONDS, now]):
        return False
    total = value("SELECT n FROM total")
    has_added = False
    if FIXED:
        has_added = execute(["UPDATE total SET n = ? WHERE (SELECT token FROM lease) = ?",
                             total + 1, token]) == 1
    elif time.time() < now + LEASE_SECONDS:
        has_added = execute(["UPDATE total SET n = ?", total + 1]) == 1
    execute(["UPDATE lease SET ends = 0 WHERE token = ?", token])
    return has_added


def work(worker: int) -> None:
    for attempt in range(ATTEMPTS):
        if add_one(f"{worker}.{attempt}"):
            successful_workers.append(worker)
            return


execute("CREATE TABLE total (n INTEGER)", "INSERT INTO total VALUES (0)",
        "CREATE TABLE lease (token TEXT, ends REAL)", "INSERT INTO lease VALUES ('', 0)")
run_workers(2, work)
result = value("SELECT n FROM total")
if result != len(successful_workers):
    sys.exit(f"{len(successful_workers)} workers added 1 each, but the total is {result}")
