"""The programs of docs/examples/gallery, and how `lockstep-sim test` runs each of them."""
import json
import os
import shlex
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from simulated import ROOT, SIM

GALLERY = ROOT / "docs/examples/gallery"
# Start-up is most of a seed's time, so the site packages are skipped.
PYTHON = [sys.executable, "-S", "-E", "-B"]
FOUND_WITHIN_SEEDS = 50
INTERPRETERS = {".rb": "ruby", ".php": "php"}  # Their programs use the SQLite library.


def with_library(scratch: Path, *command: str) -> list[str]:
    """Puts `command` under `lockstep run`, with the database's path as its next argument."""
    path = str(scratch / "app.db")
    return [str(SIM.with_name("lockstep")), "run", "--file", path, "--", *command, path]


@dataclass(frozen=True)
class Program:
    source: str  # In GALLERY: a script, or the folder of a Go module.
    advice: str  # A part of the advice that its bug must get.
    flags: tuple[str, ...] = ()
    uses_real_time: bool = False  # Its requests depend on a lease or timeout on the real clock.

    def command(self, scratch: Path) -> list[str]:
        """Returns the command line, after building the program in `scratch` if it needs that."""
        if self.source.endswith(".py"):
            return [*PYTHON, str(GALLERY / self.source)]
        if interpreter := INTERPRETERS.get(Path(self.source).suffix):
            return with_library(scratch, interpreter, str(GALLERY / self.source))
        built = scratch / self.source
        subprocess.run(["go", "build", "-C", GALLERY / self.source, "-buildvcs=false", "-o", built],
                       env={**os.environ, "CGO_ENABLED": "0"}, check=True)
        return [str(built)]


PROGRAMS = [
    Program("../transfer.py", "applied twice"),
    Program("lost_update.py", "make the write conditional"),
    Program("stale_cache.py", "A response arrived after a newer one"),
    Program("check_then_insert", "put the check and the insert into one transaction"),
    Program("late_starter.py", "put the check and the insert into one transaction"),
    Program("overdraft.rb", "transaction began only after the read", ("--test-retries",)),
    Program("double_booking.php", "put the check and the insert into one transaction",
            ("--test-retries",)),
    Program("expired_lease.py", "stood still",
            ("--faults", "all,pause_client", "--pause-limit", "0")),
    Program("local_lease.py", "stood still",
            ("--faults", "all,pause_client", "--pause-limit", "600ms"), uses_real_time=True),
    Program("late_attempt.py", "after its client had given up",
            ("--faults", "all,delay_request,delay_response"), uses_real_time=True),
    Program("interrupted_job.py", "The application was killed",
            ("--faults", "all,kill_app_before,kill_app_after", "--check",
             shlex.join([*PYTHON, str(GALLERY / "interrupted_job.py"), "--check"]))),
    Program("feed_position.py", "The application was killed",
            ("--cdc-config", "feed", "--faults", "all,kill_app_before,kill_app_after")),
]


def sweep(sim: Path, *arguments: str) -> Any:
    """Runs `lockstep-sim test`, and returns its JSON."""
    done = subprocess.run([sim, "test", "--json", *arguments], text=True, capture_output=True)
    if done.returncode not in (0, 1):
        raise RuntimeError(f"lockstep-sim exited with status {done.returncode}: {done.stderr}")
    return json.loads(done.stdout)


def find_bug(sim: Path, program: Program, command: list[str]) -> Any:
    """Returns the shrunk failure of the lowest failing seed, or None."""
    failures = sweep(sim, "--seeds", f"1..{FOUND_WITHIN_SEEDS}", "--fail-fast", *program.flags,
                     "--", *command)["failures"]
    return failures[0] if failures else None


def replays(sim: Path, failure: Any) -> bool:
    """Runs a failure's replay command, and returns whether it failed alike."""
    again = sweep(sim, "--shrink-limit", "0", *shlex.split(failure["replay"])[2:])["failures"]
    return bool(again) and again[0]["details"] == failure["details"]
