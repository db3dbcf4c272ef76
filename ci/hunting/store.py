"""The folder in which ci/hunt keeps its simulators and records, outside every checkout.

  latest                 the name of the source that was hunted last
  next-seed              the lowest seed that no sweep has been given
  running, log           the lock and the output of the running hunt
  SOURCE/lockstep-sim    the frozen simulator; SOURCE is a hash of the source
  SOURCE/build.json      its commit, and whether it is the tuned build
  SOURCE/records/N.json  the record of the sweep that began with seed N
  SOURCE/failures/       the report and the plan of each failing seed
"""
import contextlib
import fcntl
import json
import os
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

SEEDS_OF_SWEEP = 1_000_000


class HuntError(Exception):
    """A problem whose message tells the user what to do."""


def replace_text(path: Path, text: str) -> None:
    """A kill or a power loss leaves the old text or the new one."""
    temporary = path.with_name(f".{path.name}.{os.getpid()}")
    with temporary.open("w") as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())
    temporary.replace(path)


@dataclass(frozen=True)
class Source:
    """One version of the simulator's source, and what was hunted on it."""
    folder: Path

    @property
    def simulator(self) -> Path:
        return self.folder / "lockstep-sim"

    @property
    def records(self) -> Path:
        return self.folder / "records"

    @property
    def failures(self) -> Path:
        return self.folder / "failures"

    def describe_build(self, commit: str, tuned: bool) -> None:
        replace_text(self.folder / "build.json", json.dumps({"commit": commit, "tuned": tuned}))

    def build(self) -> tuple[str, bool]:
        """Returns the commit, and whether the build is tuned."""
        try:
            facts = json.loads((self.folder / "build.json").read_text())
            return str(facts["commit"]), bool(facts["tuned"])
        except (OSError, ValueError, KeyError, TypeError):
            return "unknown", False

    def title(self) -> str:
        commit, tuned = self.build()
        return f"source {self.folder.name} (commit {commit}{', tuned' if tuned else ''})"


@dataclass(frozen=True)
class Store:
    folder: Path

    @staticmethod
    def of_user() -> "Store":
        state = Path(os.environ.get("XDG_STATE_HOME") or Path.home() / ".local/state")
        return Store(Path(os.environ.get("LOCKSTEP_HUNT_DIR") or state / "lockstep/hunt").resolve())

    @property
    def log(self) -> Path:
        return self.folder / "log"

    @property
    def running(self) -> Path:
        return self.folder / "running"

    @contextlib.contextmanager
    def exclusive(self) -> Iterator[None]:
        """Lets one command at a time start or stop the hunt."""
        self.folder.mkdir(parents=True, exist_ok=True)
        with (self.folder / "command.lock").open("a") as lock:
            # A forked process does not inherit this kind of lock.
            fcntl.lockf(lock, fcntl.LOCK_EX)
            yield

    def source(self, name: str) -> Source:
        return Source(self.folder / name)

    def sources(self) -> list[Source]:
        """Returns the sources in the order of their first sweeps."""
        found = [Source(records.parent) for records in self.folder.glob("*/records")]
        return sorted(found, key=lambda source: min(
            (record.name for record in source.records.glob("[0-9]*.json")), default="~"))

    def latest(self) -> Source | None:
        try:
            return self.source((self.folder / "latest").read_text().strip())
        except FileNotFoundError:
            return None

    def set_latest(self, source: Source) -> None:
        replace_text(self.folder / "latest", source.folder.name + "\n")

    def take_seeds(self) -> range:
        """Returns seeds that no earlier call has returned, even if the clock has gone back.

        The clock keeps them apart from the seeds of other machines and of deleted folders. Only the
        running hunt calls this.
        """
        first = int(time.time()) * SEEDS_OF_SWEEP
        path = self.folder / "next-seed"
        try:
            first = max(first, int(path.read_text()))
        except FileNotFoundError:
            pass
        except ValueError:
            raise HuntError(f"{path} does not hold a number. Delete it.") from None
        replace_text(path, f"{first + SEEDS_OF_SWEEP}\n")
        return range(first, first + SEEDS_OF_SWEEP)
