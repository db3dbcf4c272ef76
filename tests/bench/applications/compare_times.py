"""Times each case on loopback, and prints the table of docs/testing/benchmarks.md and the targets.

The placements take turns. A speed-up is PostgreSQL's time over Lockstep's, so higher is better.
The speed-up at 0.5 ms is calculated. It adds that time for each round trip that count_trips.py has
counted, and nothing for bandwidth. PostgreSQL is always on another machine than the program.
"""
import json
import sys
from dataclasses import dataclass
from decimal import Decimal
from pathlib import Path
from statistics import median

from cases import Case, Targets, warm_cases
from figures import report, report_ratio
from workers import POSTGRES, Worker, parser_of_servers, servers_of

ROUND_TRIP_MS = 0.5
HEADER = ("| Work | Placement | Round trips | PostgreSQL's | Loopback (ms) | PostgreSQL's "
          f"| Speed-up on loopback | Speed-up at {ROUND_TRIP_MS} ms |\n"
          "|---|---|--:|--:|--:|--:|--:|--:|")


@dataclass(frozen=True)
class Row:
    name: str
    targets: Targets
    trips: int
    loopback: float
    delayed: float


def median_ms(case: Case, workers: dict[str, Worker], rounds: int) -> dict[str, float]:
    runs: dict[str, list[tuple[float, int]]] = {placement: [] for placement in workers}
    for _ in range(rounds):
        for placement, worker in workers.items():
            runs[placement] += [worker.run(case.work, case.size) for _ in range(case.runs)]
    if len({tuple(result for _, result in each) for each in runs.values()}) != 1:
        sys.exit(f"the results differ between the placements: {case.name}")
    return {placement: 1000 * median(seconds for seconds, _ in each)
            for placement, each in runs.items()}


def two_digits(value: float) -> str:
    return f"{Decimal(f'{value:.1e}'):,f}"


def report_targets(row: Row) -> None:
    if row.targets.trips:
        report(f"{row.name}: {row.trips} round trips", f"<= {row.targets.trips}",
               row.trips <= row.targets.trips)
    if row.targets.loopback:
        report_ratio(f"{row.name}, on loopback", row.loopback, 1 / row.targets.loopback)
    if row.targets.delayed:
        report_ratio(f"{row.name}, at {ROUND_TRIP_MS} ms", row.delayed, 1 / row.targets.delayed)


def main() -> None:
    parser = parser_of_servers(__doc__)
    parser.add_argument("trips", type=Path, help="the output of count_trips.py")
    parser.add_argument("rounds", type=int)
    arguments = parser.parse_args()
    all_trips = json.loads(arguments.trips.read_text())
    rows = []
    print(HEADER)
    for case, workers in warm_cases(servers_of(arguments)):
        trips, near = all_trips[case.name], median_ms(case, workers, arguments.rounds)
        far = {placement: near[placement] + ROUND_TRIP_MS * trips[placement] for placement in trips}
        for placement, targets in case.placements.items():
            row = Row(f"{case.name}, {placement}", targets, trips[placement],
                      near[POSTGRES] / near[placement], far[POSTGRES] / far[placement])
            rows.append(row)
            figures = near[placement], near[POSTGRES], row.loopback, row.delayed
            print(f"| {case.name} | {placement.capitalize()} | {row.trips} | {trips[POSTGRES]} "
                  f"| {' | '.join(map(two_digits, figures))} |", flush=True)
    for row in rows:
        report_targets(row)


if __name__ == "__main__":
    main()
