"""The text of ci/hunt status: sums the records of each source, and groups its failures."""
import json
import shlex
from collections import Counter, defaultdict
from dataclasses import dataclass, field
from typing import Any

from .store import Source, Store

SEEDS_SHOWN = 10
LOG_LINES_SHOWN = 3


@dataclass
class Tally:
    seeds: int = 0
    cpu_time_us: int = 0
    # The failing seeds, by invariant and place. A timeout or a memory fault has no place.
    failures: defaultdict[tuple[str, str], set[int]] = field(
        default_factory=lambda: defaultdict(set))
    # By kind of error: the number of seeds in which the ledger objected, and some of them.
    objections: Counter[str] = field(default_factory=Counter)
    objection_seeds: defaultdict[str, set[int]] = field(default_factory=lambda: defaultdict(set))
    unreadable: list[str] = field(default_factory=list)

    def failed(self) -> int:
        return sum(map(len, self.failures.values()))

    def add(self, record: dict[str, Any]) -> None:
        """Adds nothing if it raises an exception."""
        seeds, cpu_time_us = int(record["seeds_run"]), int(record.get("cpu_time_us", 0))
        groups = []
        for failure in record["failures"]:
            places = {place: expand(ranges) for place, ranges in failure.get("places", {}).items()}
            places[""] = expand(failure["seeds"]).difference(*places.values())
            groups += [((failure["invariant"], place), each) for place, each in places.items()]
        numbers = record.get("counts", {}).get("objection_seeds", {})
        objections = Counter({error: int(number) for error, number in numbers.items()})
        examples = {error: expand(ranges) for error, ranges in record.get("objections", {}).items()}
        self.objections += objections
        for error, each in examples.items():
            self.objection_seeds[error] |= each
        self.seeds += seeds
        self.cpu_time_us += cpu_time_us
        for cause, each in groups:
            if each:
                self.failures[cause] |= each


def expand(ranges: list[str]) -> set[int]:
    """Returns the seeds of ranges such as "7" and "9..11"."""
    bounds = [text.split("..") for text in ranges]
    return {seed for ends in bounds for seed in range(int(ends[0]), int(ends[-1]) + 1)}


def tally_of(source: Source) -> Tally:
    tally = Tally()
    for path in sorted(source.records.glob("[0-9]*.json")):
        try:
            tally.add(json.loads(path.read_text()))
        except (OSError, ValueError, KeyError, TypeError, AttributeError):
            tally.unreadable.append(str(path))
    return tally


def counted(count: int, noun: str) -> str:
    return f"{count:,} {noun}{'' if count == 1 else 's'}"


def cause_lines(source: Source, invariant: str, place: str, seeds: list[int]) -> list[str]:
    more = f", and {len(seeds) - SEEDS_SHOWN} more" if seeds[SEEDS_SHOWN:] else ""
    lines = [f"  {invariant}{' at ' + place if place else ''}: {counted(len(seeds), 'seed')}",
             f"    seeds:  {', '.join(map(str, seeds[:SEEDS_SHOWN]))}{more}"]
    for label, extension in ("report:", "txt"), ("plan:", "plan"):
        path = source.failures / f"seed-{seeds[0]}.{extension}"
        if path.exists():
            lines.append(f"    {label:7} {path}")
    return lines + [f"    replay: {shlex.quote(str(source.simulator))} --seed {seeds[0]}"]


def objection_lines(tally: Tally) -> list[str]:
    lines = []
    for error, number in sorted(tally.objections.items(), key=lambda each: (-each[1], each[0])):
        shown = ", ".join(map(str, sorted(tally.objection_seeds[error])[:SEEDS_SHOWN]))
        lines.append(f"  note: the ledger found no cause for '{error}' in {counted(number, 'seed')}"
                     + (f", such as {shown}" if shown else ""))
    return lines


def source_lines(source: Source, tally: Tally) -> list[str]:
    line = f"{source.title()}: {counted(tally.seeds, 'seed')}, {tally.failed():,} failed"
    if tally.cpu_time_us > 0:
        cpu_time = tally.cpu_time_us / 1e6
        line += f"; {cpu_time:,.0f} CPU s, {tally.seeds / cpu_time:.1f} seeds per CPU second"
    lines = [line]
    for cause, seeds in sorted(tally.failures.items(), key=lambda each: (-len(each[1]), each[0])):
        lines += cause_lines(source, *cause, sorted(seeds))
    lines += objection_lines(tally)
    return lines + [f"  not counted: {path} is not a whole record" for path in tally.unreadable]


def state_lines(store: Store, group: int | None) -> list[str]:
    latest = store.latest()
    if latest is None:
        return [f"No hunt has run in {store.folder}. Start one with ci/hunt."]
    if group is not None:
        return [f"A hunt is running on {latest.title()}, as process group {group}."]
    command = "ci/hunt resume" if latest.simulator.exists() else "ci/hunt"
    lines = [f"No hunt is running. Continue with {command}."]
    log = store.log.read_text(errors="replace").splitlines() if store.log.exists() else []
    if log and log[-1].startswith("the hunt has ended"):
        lines += [f"  {line}" for line in log[-LOG_LINES_SHOWN:]]
    return lines


def status(store: Store, group: int | None) -> str:
    """`group` is the process group of the running hunt."""
    lines = state_lines(store, group)
    tallies = [(source, tally_of(source)) for source in store.sources()]
    for source, tally in tallies:
        lines += ["", *source_lines(source, tally)]
    if tallies:
        seeds = sum(tally.seeds for _, tally in tallies)
        failed = sum(tally.failed() for _, tally in tallies)
        lines += ["", f"total: {counted(seeds, 'seed')}, {failed:,} failed"]
    return "\n".join(lines)
