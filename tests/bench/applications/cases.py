"""The work that is compared with PostgreSQL, and its targets."""
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass

from workers import BESIDE, POSTGRES, PROGRAMS, REMOTE, Servers, Worker, start_worker


@dataclass(frozen=True)
class Targets:
    """The most round trips, and the longest times as multiples of PostgreSQL's."""
    trips: int | None = None
    delayed: float | None = None
    loopback: float | None = None


@dataclass(frozen=True)
class Case:
    driver: str
    title: str
    work: str
    size: int
    runs: int  # In each round.
    remote: Targets = Targets()
    beside: Targets | None = None  # Without it, that placement is not reported.

    @property
    def name(self) -> str:
        return f"{self.driver}, {self.title}"

    @property
    def placements(self) -> dict[str, Targets]:
        return {REMOTE: self.remote} | ({BESIDE: self.beside} if self.beside else {})


CASES = (
    Case("PDO", "30 reads", "page", 30, 8, Targets(72, 1.0), Targets(36, 0.6)),
    Case("PDO", "30 reads in a transaction", "readTransaction", 30, 8, Targets(38), Targets()),
    Case("PDO", "a connection, its settings and five reads", "connect", 5, 4, Targets(14)),
    Case("PDO", "a job queued, claimed and deleted", "jobs", 1, 10, Targets(9), Targets()),
    Case("PDO", "1,000 rows", "rows", 1000, 20, Targets(loopback=3.5)),
    Case("PDO", "100,000 rows", "rows", 100000, 1, Targets(2, loopback=2.0)),
    Case("Active Record", "30 reads", "page", 30, 8, Targets(84, 2.0), Targets(42, 1.35)),
    Case("Active Record", "30 reads with `includes`", "includes", 30, 4, Targets(100), Targets()),
    Case("Active Record", "`create!`", "create", 1, 20, Targets(3), Targets()),
    Case("Active Record", "a test with ten records", "rails_test", 10, 4, Targets(41)),
    Case("Active Record", "300 records in a transaction", "inserts", 300, 1, Targets(302, 1.4)),
    Case("Python's sqlite3", "30 reads", "page", 30, 8, Targets(60), Targets(30, 1.35)),
    Case("Python's sqlite3", "1,000 rows", "rows", 1000, 20, Targets(loopback=2.6)),
    Case("Django", "30 reads", "page", 30, 8, beside=Targets(delayed=1.35)),
)


def warm_cases(servers: Servers) -> Iterator[tuple[Case, dict[str, Worker]]]:
    """Yields each case with its workers by placement, once they have prepared its statements."""
    for driver in PROGRAMS:
        with ExitStack() as stack:
            workers = {placement: stack.enter_context(start_worker(servers, driver, placement))
                       for placement in (POSTGRES, REMOTE, BESIDE)}
            for case in (each for each in CASES if each.driver == driver):
                # All workers run this, so that they go on with the same keys.
                for worker in workers.values():
                    worker.run(case.work, min(case.size, 10))
                yield case, workers
