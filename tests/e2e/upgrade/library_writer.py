"""A client of upgrade_test that writes through one connection of a release's SQLite library.

As a program, it reads statements from standard input, and prints the outcome of each.
"""
import sqlite3
import subprocess
import sys
from pathlib import Path

COMMITTED = "committed"
# The library promises that a write with one of these errors has not taken effect.
NOT_COMMITTED = ("SQLITE_BUSY", "SQLITE_BUSY_SNAPSHOT")


def has_library(binaries: Path) -> bool:
    """Releases before 0.6.0 have none."""
    return (binaries.parent / "lib/lockstep/libsqlite3.so.0").exists()


class LibraryWriter:
    def __init__(self, binaries: Path, path: Path, addresses: str,
                 environment: dict[str, str]) -> None:
        run = [f"{binaries}/lockstep", "run"]
        usage = subprocess.run([*run, "--help"], capture_output=True, text=True).stdout
        option = "--file" if "--file" in usage else "--database"
        self.path = path
        self.process = subprocess.Popen(
            [*run, option, f"{path}={addresses}", "--", "/usr/bin/python3", "-B", __file__, path],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=environment)

    def write(self, sql: str) -> bool:
        """Returns whether the write has committed. An unknown outcome fails the test."""
        assert self.process.stdout
        print(sql, file=self.process.stdin, flush=True)
        outcome = self.process.stdout.readline().strip()
        if outcome != COMMITTED and outcome.partition(":")[0] not in NOT_COMMITTED:
            raise AssertionError(f"a write to {self.path.name} failed with {outcome!r}")
        return outcome == COMMITTED

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()


def main() -> None:
    """Every second write runs in a transaction, after a read."""
    database = sqlite3.connect(sys.argv[1], isolation_level=None)
    for number, sql in enumerate(sys.stdin):
        try:
            if number % 2:
                database.execute("BEGIN IMMEDIATE")
                database.execute("SELECT count(*) FROM sqlite_schema WHERE name = 't'").fetchall()
            database.execute(sql)
            database.commit()
            print(COMMITTED, flush=True)
        except sqlite3.Error as error:
            database.rollback()
            print(f"{error.sqlite_errorname}: {error}", flush=True)


if __name__ == "__main__":
    main()
