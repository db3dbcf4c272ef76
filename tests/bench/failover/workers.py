"""Starts the programs that put a cluster under load, and collects what they were told.

A worker stays alive across rounds. A line on its standard input starts a round, and is the prefix
of that round's tokens. The worker connects, prints an empty line, and repeats its transaction. The
next line ends the round, and the worker then prints its events as one line of JSON.
"""
import json
import os
import select
import signal
import subprocess
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from harness import TIMEOUT, Failure
from scenarios import Scenario

HERE = Path(__file__).resolve().parent
PROGRAMS = ("library", "python", "go")
# Debian's Python loads SQLite as a shared library, which another build may not do.
PYTHON = ["/usr/bin/python3", "-B", "-S", str(HERE / "worker.py")]


@dataclass(frozen=True)
class Event:
    """One transaction. `order` has the columns that the insert of its order returned."""

    shape: str
    token: str
    seconds: float
    order: Sequence[object] = ()
    error: str | None = None
    is_unknown: bool = False
    is_torn: bool = False


@dataclass(frozen=True)
class Build:
    """The programs and the clients' sources of one version, and a folder for its files."""

    binaries: Path
    clients: Path
    folder: Path

    def go_worker(self) -> Path:
        program = self.folder / "go_worker"
        if not program.exists():
            module = self.folder / "go.mod"
            module.write_text((HERE / "go_worker/go.mod").read_text())
            for arguments in (["mod", "edit", f"-replace=lockstep={self.clients}/go", module],
                              ["build", "-buildvcs=false", f"-modfile={module}", "-o", program]):
                subprocess.run(["go", *map(str, arguments)], cwd=HERE / "go_worker", check=True,
                               env=os.environ | {"CGO_ENABLED": "0"})
        return program


class Workers:
    """One process for each shape of the scenario. Their standard error goes to a file."""

    def __init__(self, build: Build, program: str, scenario: Scenario, folder: Path) -> None:
        self._build, self._program, self._scenario, self._folder = build, program, scenario, folder
        self._log = folder / "workers.log"
        self._addresses = ""
        self._processes: list[subprocess.Popen[str]] = []

    def close(self) -> None:
        while self._processes:
            with self._processes.pop() as process, suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)

    def start_round(self, number: int, addresses: str) -> None:
        """Returns when every worker has connected."""
        if addresses != self._addresses:
            self.close()
            self._addresses = addresses
            for shape in self._scenario.shapes:
                self._spawn(shape)
        for index, process in enumerate(self._processes):
            print(f"{number}-{index}", file=process.stdin, flush=True)
        for process in self._processes:
            self._line(process)

    def end_round(self) -> list[Event]:
        """Lets every worker finish its transaction."""
        for process in self._processes:
            print(file=process.stdin, flush=True)
        return [Event(shape, **event)
                for shape, process in zip(self._scenario.shapes, self._processes)
                for event in json.loads(self._line(process))]

    def _command(self) -> list[str]:
        if self._program == "go":
            return [str(self._build.go_worker()), self._addresses]
        if self._program == "python":
            return ["env", f"PYTHONPATH={self._build.clients}/python", *PYTHON, "python",
                    self._addresses]
        path = str(self._folder / "app.db")
        return [str(self._build.binaries / "lockstep"), "run", "--database",
                f"{path}={self._addresses}", "--", *PYTHON, "library", path]

    def _spawn(self, shape: str) -> None:
        command = [*self._command(), shape, str(self._scenario.pause), str(self._scenario.think)]
        with self._log.open("a") as log:
            self._processes.append(subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True,
                process_group=0))

    def _line(self, process: subprocess.Popen[str]) -> str:
        assert process.stdout
        if select.select([process.stdout], [], [], TIMEOUT)[0]:
            if line := process.stdout.readline():
                return str(line)
        raise Failure(f"a worker exited, or was silent for {TIMEOUT} s. The workers' log ends "
                      f"with:\n{self._log.read_text()[-2000:]}")
