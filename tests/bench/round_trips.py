"""Times small requests at a leader, a follower, a read replica and PostgreSQL's primary.

ci/measure distance runs it with delayed links between the servers. Each output line has one kind of
work and its median times.
"""
# mypy: disable-error-code="import"
import argparse
import random
import statistics
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass
from functools import partial
from typing import Any

import lockstep
import psycopg2

# Each client has a row of its own, so that PostgreSQL's writers do not wait for each other's locks.
READ = "SELECT n FROM counters WHERE id = {row}"
WRITE = "UPDATE counters SET n = n + 1 WHERE id = {row}"
ROWS = 9
FEWEST_SAMPLES = 5

Connect = Callable[[str], Any]


@dataclass(frozen=True)
class Work:
    title: str
    timed: tuple[str, ...]
    level: str = "linearizable"
    clients: int = 1
    before: tuple[str, ...] = ()  # These run directly before the timed statements.
    beside_writer: bool = False


WORKS = (
    Work("a linearizable read among 8 clients", (READ,), clients=8),
    Work("a linearizable read beside a writer", (READ,), beside_writer=True),
    Work("a session read beside a writer", (READ,), "session", beside_writer=True),
    Work("a linearizable read after one's own write", (READ,), before=(WRITE,)),
    Work("a session read after one's own write", (READ,), "session", before=(WRITE,)),
    Work("a write", (WRITE,)),
    Work("a write among 8 writers", (WRITE,), clients=8),
    Work("five linearizable reads and a write", (READ,) * 5 + (WRITE,)),
    Work("five session reads and a write", (READ,) * 5 + (WRITE,), "session"),
)


def connect_lockstep(address: str, level: str) -> Any:
    return lockstep.connect(address, isolation_level=None, read_level=level)


def connect_postgres(url: str, _level: str) -> Any:
    connection = psycopg2.connect(url)
    connection.autocommit = True
    return connection


def run(cursor: Any, statements: tuple[str, ...], row: int) -> None:
    for statement in statements:
        cursor.execute(statement.format(row=row))
        if statement == READ:
            assert len(cursor.fetchall()) == 1


def time_client(connect: Connect, work: Work, end: float, row: int) -> list[float]:
    times: list[float] = []
    with closing(connect(work.level)) as connection:
        cursor = connection.cursor()
        run(cursor, (READ,), row)
        while time.perf_counter() < end or len(times) < FEWEST_SAMPLES:
            run(cursor, work.before, row)
            start = time.perf_counter()
            run(cursor, work.timed, row)
            times.append(time.perf_counter() - start)
            # Without a random pause, the clients would fall into step and share every round trip.
            time.sleep(times[-1] * random.random())
    return times


def write_until(connect: Connect, end: float) -> None:
    with closing(connect("linearizable")) as connection:
        while time.perf_counter() < end:
            run(connection.cursor(), (WRITE,), ROWS - 1)


def median_time(connect: Connect, connect_writer: Connect, work: Work, seconds: float) -> float:
    end = time.perf_counter() + seconds
    with ThreadPoolExecutor(work.clients + 1) as pool:
        writer = pool.submit(write_until, connect_writer, end if work.beside_writer else 0)
        clients = pool.map(partial(time_client, connect, work, end), range(work.clients))
        times = [each for client in clients for each in client]
        writer.result()
    return statistics.median(times)


def create_table(connect: Connect) -> None:
    with closing(connect("linearizable")) as connection:
        cursor = connection.cursor()
        cursor.execute("CREATE TABLE counters (id INTEGER PRIMARY KEY, n INTEGER)")
        cursor.execute("INSERT INTO counters VALUES " + ", ".join(f"({n}, 0)" for n in range(ROWS)))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    places = ("leader", "follower", "replica")
    for place in places:
        parser.add_argument(place, help="the node's HTTP address")
    parser.add_argument("postgres", help="the URL of the primary; the password is in PGPASSWORD")
    parser.add_argument("seconds", type=float, help="for each figure")
    arguments = parser.parse_args()
    leader = partial(connect_lockstep, arguments.leader)
    postgres = partial(connect_postgres, arguments.postgres)
    servers = {place: (partial(connect_lockstep, getattr(arguments, place)), leader)
               for place in places} | {"PostgreSQL": (postgres, postgres)}
    create_table(leader)
    create_table(postgres)
    for work in WORKS:
        figures = (f"{name} {1000 * median_time(connect, writer, work, arguments.seconds):.1f}"
                   for name, (connect, writer) in servers.items())
        print(f"{work.title}, p50 in ms: {', '.join(figures)}", flush=True)


if __name__ == "__main__":
    main()
