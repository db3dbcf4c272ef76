"""Prints the figures of one scenario and program, beside those of the previous build."""
import math
from collections import Counter
from dataclasses import dataclass, field
from statistics import mean, median, variance

from scenarios import UNPROMISED, Scenario
from workers import Event

FAILURES_IN_100_ROUNDS = {"library": 2, "python": 3, "go": 3}
LONGER_FAILOVER_MS = 50
LEAST_RATE = 0.97


@dataclass(frozen=True)
class Round:
    events: list[Event]
    outage: float  # The seconds from the fault until another client's write had committed.

    def slowest(self) -> float:
        return max((event.seconds for event in self.events), default=0)

    def rate(self, clients: int) -> float:
        """Commits per second, for clients that never pause."""
        commits = sum(event.error is None for event in self.events)
        return commits * clients / sum(event.seconds for event in self.events)


@dataclass
class Result:
    rounds: list[Round] = field(default_factory=list)
    damage: dict[str, int] = field(default_factory=dict)

    def events(self) -> list[Event]:
        return [event for each in self.rounds for event in each.events]

    def promised(self) -> list[Event]:
        return [event for event in self.events() if event.shape not in UNPROMISED]

    def failures(self) -> int:
        return sum(event.error is not None for event in self.promised())


def figure(text: str, target: str = "", is_met: bool = False) -> None:
    verdict = f" | target: {target} | {'met' if is_met else 'missed'}" if target else ""
    print(f"failover  {text}{verdict}", flush=True)


def report_failures(name: str, program: str, scenario: Scenario, new: Result,
                    old: Result | None) -> None:
    failures, rounds = new.failures(), len(new.rounds)
    text = f"{name}: {failures} of {len(new.promised())} transactions failed in {rounds} rounds"
    if old:
        text += f"; previous {old.failures()} of {len(old.promised())}"
    if old and old.failures():
        text += f", ratio of failures {failures / old.failures():.2f}"
    if scenario.target == "few failures":
        limit = FAILURES_IN_100_ROUNDS[program]
        figure(text, f"at most {limit} in 100 rounds", failures * 100 <= limit * rounds)
    elif old and scenario.target == "no more failures":
        figure(text, "no more than previous", failures <= old.failures())
    else:
        figure(text)


def report_time(name: str, new: Result, old: Result | None) -> None:
    times = [1000 * each.slowest() for each in new.rounds]
    text = f"{name}: the slowest statement of a round took {mean(times):.0f} ms on average"
    if not old:
        figure(text)
        return
    before = [1000 * each.slowest() for each in old.rounds]
    longer = mean(times) - mean(before)
    text += f"; previous {mean(before):.0f} ms, difference {longer:+.0f} ms"
    if len(times) > 1:  # Election timeouts are random, so a few rounds say little.
        error = math.sqrt((variance(times) + variance(before)) / len(times))
        text += f" with a standard error of {error:.0f} ms"
    figure(text, f"at most {LONGER_FAILOVER_MS} ms longer", longer <= LONGER_FAILOVER_MS)


def report_rate(name: str, clients: int, new: Result, old: Result | None) -> None:
    rates = [each.rate(clients) for each in new.rounds]
    text = f"{name}: {median(rates):.0f} transactions/s"
    if not old:
        figure(text)
        return
    before = [each.rate(clients) for each in old.rounds]
    ratios = [rate / other for rate, other in zip(rates, before)]
    figure(f"{text}; previous {median(before):.0f}, median ratio {median(ratios):.2f} "
           f"({min(ratios):.2f} to {max(ratios):.2f})", f"at least {LEAST_RATE}",
           median(ratios) >= LEAST_RATE)


def report_details(build: str, scenario: Scenario, result: Result) -> None:
    wrong = ", ".join(f"{count} {kind}" for kind, count in result.damage.items())
    times = {"a transaction": median(event.seconds for event in result.events()),
             "a round's slowest": median(each.slowest() for each in result.rounds)}
    if scenario.fault != "none":
        times["from the fault to a write"] = median(each.outage for each in result.rounds)
    figure(f"  {build}: {f'WRONG DATA ({wrong})' if wrong else 'right data'}; median ms: "
           + ", ".join(f"{what} {1000 * seconds:.0f}" for what, seconds in times.items()))
    causes = Counter((event.shape, event.error) for event in result.events() if event.error)
    for (shape, error), count in sorted(causes.items()):
        if shape not in UNPROMISED:
            figure(f"    {count} {shape}: {error[:160]}")
    if others := sum(causes.values()) - result.failures():
        figure(f"    {others} not counted, of the shapes {' and '.join(UNPROMISED)}")


def report(program: str, scenario: Scenario, new: Result, old: Result | None = None) -> None:
    name = f"{scenario.title}, {program}"
    if scenario.target == "time":
        report_time(name, new, old)
    elif scenario.target == "rate":
        report_rate(name, len(scenario.shapes), new, old)
    else:
        report_failures(name, program, scenario, new, old)
    report_details("this build", scenario, new)
    if old:
        report_details("previous", scenario, old)
