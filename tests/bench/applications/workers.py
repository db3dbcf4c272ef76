"""Starts the programs work*, each on one driver and one placement.

A program's argument is "postgres", or else the path that leads to the cluster. It reads lines of
"WORK SIZE", does that work, and prints a JSON array of the seconds and the result for each.
"""
import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
# Debian's Python loads SQLite as a shared library, and has Django and psycopg2.
PROGRAMS = {"PDO": ("php", "work.php"), "Active Record": ("ruby", "work.rb"),
            "Python's sqlite3": ("/usr/bin/python3", "work_sqlite3.py"),
            "Django": ("/usr/bin/python3", "work_django.py")}
# Only the last placement has a server on the program's own machine, which is a follower.
POSTGRES, REMOTE, BESIDE = "PostgreSQL", "remote", "beside a voter"


@dataclass(frozen=True)
class Servers:
    lockstep: Path  # The program for `lockstep run`.
    follower: int  # These three are ports on loopback. PostgreSQL's password is in PGPASSWORD.
    leader: int
    postgres: int


def parser_of_servers(description: str | None) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("lockstep", type=Path, help="the program for `lockstep run`")
    for server in ("follower", "leader", "postgres"):
        parser.add_argument(server, type=int, help="its port on loopback")
    return parser


def servers_of(arguments: argparse.Namespace) -> Servers:
    return Servers(arguments.lockstep, arguments.follower, arguments.leader, arguments.postgres)


class Worker:
    def __init__(self, process: subprocess.Popen[str]) -> None:
        self._process = process
        self.pid = process.pid

    def run(self, work: str, size: int) -> tuple[float, int]:
        """Returns the seconds and the result."""
        assert self._process.stdout
        print(work, size, file=self._process.stdin, flush=True)
        if not (line := self._process.stdout.readline()).startswith("["):
            sys.exit(f"{work} failed in {self._process.args!r}: {line}")
        seconds, result = json.loads(line)
        return seconds, result


@contextmanager
def start_worker(servers: Servers, driver: str, placement: str) -> Iterator[Worker]:
    interpreter, script = PROGRAMS[driver]
    command: list[str | Path] = [interpreter, HERE / script]
    nodes = f"127.0.0.1:{servers.follower},127.0.0.1:{servers.leader}"
    nodes += "?prefer_first" if placement == BESIDE else ""
    with ExitStack() as stack:
        if placement == POSTGRES:
            command.append("postgres")
        elif driver == "Django":
            command.append(nodes)
        else:
            path = Path(stack.enter_context(tempfile.TemporaryDirectory())) / "app.db"
            # `lockstep run` would print a warning if it had to create the marker.
            shutil.copy(ROOT / "clients/c/marker.db", path)
            command = [servers.lockstep, "run", "--file", f"{path}={nodes}", "--", *command, path]
        variables = {"PGHOST": "127.0.0.1", "PGPORT": str(servers.postgres), "PGUSER": "postgres",
                     "PGSSLMODE": "disable", "PGGSSENCMODE": "disable", "TZ": "UTC",
                     "PYTHONPATH": str(ROOT / "clients/python"),
                     "PYTHONDONTWRITEBYTECODE": "1"}
        yield Worker(stack.enter_context(subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            env=os.environ | variables)))
