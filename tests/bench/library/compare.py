"""Times the pages of page.rb and page.php on Lockstep and on PostgreSQL, which take turns.

It runs under `lockstep run`, and libpq's variables lead to PostgreSQL. Each of the two programs
takes a path or "postgres", and a variant. It reads one command from each line, and prints JSON:
  SECONDS   the time of each page that it ran in that period
  views     the number of pages that the database has counted
  scan      the number of rows that it has read from the table `events`
"""
import argparse
import json
import os
import re
import subprocess
import sys
import time
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from statistics import median
from typing import Any

PROGRAMS = {"Active Record": ("ruby", "page.rb"), "PDO": ("php", "page.php")}
# The most that each variant may take, as a multiple of PostgreSQL's time.
TARGETS = {"reused": 1.5, "new": 2.5}
CASES = [*((driver, variant) for driver in PROGRAMS for variant in TARGETS),
         ("PDO", "reconnecting")]
STATEMENTS_IN_PAGE = 6
SCAN_MIB_MAX = 64
REQUESTS = re.compile(r"^lockstep_http_requests_total\{(.*)\} (\d+)$", re.M)


def count_requests(nodes: list[str]) -> int:
    total = 0
    for node in nodes:
        with closing(HTTPConnection(node, timeout=60)) as connection:
            connection.request("GET", "/metrics")
            found = REQUESTS.findall(connection.getresponse().read().decode())
        total += sum(int(count) for labels, count in found if "metrics" not in labels)
    return total


class Worker:
    """One process of a program, with the figures of its rounds. It ends with its input."""

    def __init__(self, driver: str, database: str, variant: str) -> None:
        interpreter, script = PROGRAMS[driver]
        self._process = subprocess.Popen(
            [interpreter, Path(__file__).with_name(script), database, variant],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self._proc = Path(f"/proc/{self._process.pid}")
        self.medians: list[float] = []
        self.pages = self.requests = self.rounds_with_new_socket = 0
        self.ask(0.1)  # This loads the schema, and fills the caches.

    def ask(self, command: str | float) -> Any:
        assert self._process.stdout
        print(command, file=self._process.stdin, flush=True)
        if not (line := self._process.stdout.readline()):
            sys.exit(f"{self._process.args!r} exited with code {self._process.wait()}")
        return json.loads(line)

    def _sockets(self) -> set[str]:
        """Omits the Unix socket with which each connection of the library wakes itself."""
        lines = Path("/proc/net/unix").read_text().splitlines()
        local = {f"socket:[{line.split()[6]}]" for line in lines}
        names = (os.readlink(link) for link in self._proc.glob("fd/*"))
        return {name for name in names if name.startswith("socket:")} - local

    def run_round(self, seconds: float, nodes: list[str]) -> None:
        views = self.ask("views")
        requests, sockets = count_requests(nodes), self._sockets()
        times = self.ask(seconds)
        self.requests += count_requests(nodes) - requests
        self.rounds_with_new_socket += not sockets or self._sockets() != sockets
        assert self.ask("views") == views + len(times), "a write was lost or doubled"
        self.pages += len(times)
        self.medians.append(median(times))

    def mebibytes(self, field: str) -> float:
        return int((self._proc / "status").read_text().split(f"{field}:")[1].split()[0]) / 1024


def figure(text: str, target: str, is_met: bool) -> None:
    print(f"library   {text} | target: {target} | {'met' if is_met else 'missed'}", flush=True)


def report_pages(driver: str, variant: str, ours: Worker, theirs: Worker) -> None:
    our_ms, their_ms = (1000 * median(each.medians) for each in (ours, theirs))
    text = (f"p50 {our_ms:.2f} ms, PostgreSQL's {their_ms:.2f} ms, ratio {their_ms / our_ms:.2f}, "
            f"{ours.requests / ours.pages / STATEMENTS_IN_PAGE:.2f} requests for each statement")
    if target := TARGETS.get(variant):
        figure(f"{driver}, five reads and one write, {variant} statements: {text}",
               f">= {1 / target:.2f}", our_ms / their_ms <= target)
    else:
        figure(f"{driver}, a connection for each page: {text}, new sockets in "
               f"{ours.rounds_with_new_socket} rounds", "no new socket",
               ours.rounds_with_new_socket == 0)


def report_scan(driver: str, worker: Worker) -> None:
    before, start = worker.mebibytes("VmRSS"), time.monotonic()
    rows = worker.ask("scan")
    peak = worker.mebibytes("VmHWM")
    figure(f"{driver}, {rows:,} rows in {time.monotonic() - start:.1f} s: {peak - before:.1f} MiB "
           f"more memory, with a peak of {peak:.1f} MiB for the process",
           f"<= {SCAN_MIB_MAX} MiB more", peak - before <= SCAN_MIB_MAX)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("path", help="the path that leads to the cluster")
    parser.add_argument("nodes", help="the addresses of its nodes")
    parser.add_argument("rounds", type=int)
    parser.add_argument("seconds", type=float, help="for each system and case in a round")
    arguments = parser.parse_args()
    pairs = [[Worker(driver, database, variant) for database in (arguments.path, "postgres")]
             for driver, variant in CASES]
    for number in range(arguments.rounds):
        for pair in pairs:
            for worker in pair[::-1] if number % 2 else pair:
                worker.run_round(arguments.seconds, arguments.nodes.split(","))
    for (driver, variant), pair in zip(CASES, pairs):
        report_pages(driver, variant, *pair)
    for driver in PROGRAMS:
        report_scan(driver, Worker(driver, arguments.path, "new"))


if __name__ == "__main__":
    main()
