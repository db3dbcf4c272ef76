"""Counts the transactions that faults fail in programs without retry code: `ci/measure failover`.

Each scenario and program gets a new cluster for each build, and the builds take turns round by
round. A round starts the load, injects one fault, and heals it once every worker has finished its
transaction. The exit code is 1 if the data of a build is wrong. tests/support must be on the path.
"""
import argparse
import random
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Collection
from contextlib import ExitStack, closing
from pathlib import Path

import audit
from harness import ROOT
from report import Result, Round, report
from scenarios import SCENARIOS, Scenario
from testbed import Testbed
from workers import PROGRAMS, Build, Workers


def play(number: int, testbed: Testbed, workers: Workers, seconds: float) -> Round:
    scenario = testbed.scenario
    roles = testbed.roles()
    workers.start_round(number, testbed.addresses(roles))
    time.sleep(seconds if scenario.target == "rate" else scenario.lead * random.uniform(1, 2))
    if scenario.fault == "none":
        return Round(workers.end_round(), 0)
    with testbed.fault(roles) as outage:
        # A worker that was between two transactions must meet the fault too.
        time.sleep(max(0, 2 * scenario.think - outage))
        return Round(workers.end_round(), outage)


def measure(builds: list[Build], program: str, scenario: Scenario, rounds: int,
            seconds: float) -> list[Result]:
    with ExitStack() as stack:
        sides = []
        for build in builds:
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=build.folder)))
            testbed = stack.enter_context(closing(Testbed(folder, build.binaries, scenario)))
            workers = stack.enter_context(closing(Workers(build, program, scenario, folder)))
            testbed.cluster.start()[1].execute(*audit.SCHEMA)
            sides.append((testbed, workers, Result()))
        for number in range(rounds):
            for testbed, workers, result in reversed(sides) if number % 2 else sides:
                result.rounds.append(play(number, testbed, workers, seconds))
        for testbed, _, result in sides:
            result.damage = audit.damage(testbed.roles()[0], result.events())
    return [result for _, _, result in sides]


def some_of(known: Collection[str]) -> Callable[[str], list[str]]:
    def parse(text: str) -> list[str]:
        if not set(names := text.split(",")) <= set(known):
            raise argparse.ArgumentTypeError(f"takes {', '.join(known)}")
        return names
    return parse


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, epilog="See ci/measure --help.")
    parser.add_argument("--bin", type=Path, required=True)
    parser.add_argument("--folder", type=Path, required=True)
    parser.add_argument("--rounds", type=int, required=True)
    parser.add_argument("--seconds", type=float, required=True)
    parser.add_argument("--previous", type=Path)
    parser.add_argument("--previous-clients", type=Path, default=ROOT / "clients")
    parser.add_argument("--scenarios", type=some_of(SCENARIOS), default=list(SCENARIOS))
    parser.add_argument("--programs", type=some_of(PROGRAMS), default=["library"])
    arguments = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    builds = [Build(arguments.bin, ROOT / "clients", arguments.folder / "new")]
    if arguments.previous:
        builds.append(Build(arguments.previous, arguments.previous_clients,
                            arguments.folder / "previous"))
    for build in builds:
        build.folder.mkdir()
    is_wrong = False
    for name in arguments.scenarios:
        for program in arguments.programs:
            results = measure(builds, program, SCENARIOS[name], arguments.rounds, arguments.seconds)
            report(program, SCENARIOS[name], *results)
            is_wrong |= any(result.damage for result in results)
    return int(is_wrong)


if __name__ == "__main__":
    sys.exit(main())
