"""Prints how Lockstep's costs grow with a blob's size, the number of tables, and idle polls."""
import json
import time
from contextlib import closing
from http.client import HTTPConnection
from statistics import median

from figures import report, report_ratio
from workers import REMOTE, Worker, parser_of_servers, servers_of, start_worker

POLLS = 200
INSERTS = 1000
RUNS = 9
# The followers apply a write after its response.
SETTLE_SECONDS = 0.3


def cpu_seconds(pids: list[int]) -> float:
    # Linux derives the ID of a process's CPU clock from its pid, as clock_getcpuclockid() does.
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def cpu_ms(worker: Worker, work: str, size: int, pids: list[int], settle: float = 0) -> float:
    """Returns the median CPU time that the processes use for the work."""
    samples = []
    for _ in range(RUNS):
        before = cpu_seconds(pids)
        assert worker.run(work, size)[1] == size, f"{work} has a wrong result"
        time.sleep(settle)
        samples.append(1000 * (cpu_seconds(pids) - before))
    return median(samples)


def last_index(port: int) -> int:
    with closing(HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
        connection.request("GET", "/status?key=store.raft.last_log_index")
        return int(json.loads(connection.getresponse().read()))


def main() -> None:
    parser = parser_of_servers(__doc__)
    parser.add_argument("pids", type=int, nargs="+", help="of the nodes, with the leader first")
    arguments = parser.parse_args()
    with start_worker(servers_of(arguments), "PDO", REMOTE) as worker:
        before = last_index(arguments.leader)
        assert worker.run("polls", POLLS)[1] == 0, "the queue is not empty"
        entries = last_index(arguments.leader) - before
        report(f"{POLLS} polls of an empty queue: {entries} log entries", "0", entries == 0)

        pids = [worker.pid, *arguments.pids]
        small, large = ((cpu_ms(worker, "putBlob", size, pids, SETTLE_SECONDS),
                         cpu_ms(worker, "getBlob", size, pids)) for size in (10**6, 10**7))
        for verb, one, ten in zip(("write", "read"), small, large):
            report_ratio(f"CPU time for each MB to {verb} a blob of 1 MB ({one:.1f} ms) over one "
                         f"of 10 MB ({ten / 10:.1f} ms)", 10 * one / ten, 10 / 12)

        inserts = []
        for tables in (100, 1000):
            worker.run("addTables", tables)
            inserts.append(cpu_ms(worker, "inserts", INSERTS, arguments.pids[:1]))
        few, many = inserts
        report_ratio(f"the leader's CPU time for {INSERTS:,} inserts with 100 tables "
                     f"({few:.1f} ms) over 1,000 tables ({many:.1f} ms)", few / many, 1 / 1.1)


if __name__ == "__main__":
    main()
