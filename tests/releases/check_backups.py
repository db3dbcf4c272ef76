#!/usr/bin/env python3
"""Lets an earlier release restore, verify and continue the backups and the archive of this build.

Both releases must restore the same rows, also to a time, with and without encryption. This build
must restore the settings too, and warn where the earlier release has not recorded them. Releases
before 0.7.0 lack some of the settings, and are skipped.
"""
import argparse
import json
import sqlite3
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, closing
from datetime import UTC, datetime
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1] / "support"))
from harness import ROOT, Failure, Node  # noqa: E402
from verdicts import WrongData  # noqa: E402

SETTINGS = ("stream_foreign_keys", "concurrent_transactions", "check_vectors")
QUERY = "SELECT v FROM t ORDER BY v"
ARCHIVE_WARNING = "no record of the cluster's settings"
BACKUP_WARNING = "does not record the settings"


def expect(what: str, found: object, expected: object) -> None:
    if found != expected:
        raise WrongData(f"{what}: found {found}, but expected {expected}")


class Site:
    """A node with a backup and an archive, and the programs that restore them."""

    def __init__(self, folder: Path, new: Path, old: Path, is_encrypted: bool) -> None:
        self.folder, self.new, self.old = folder, new, old
        self.nodes = ExitStack()
        self.paths = 0
        self.values: list[int] = []
        (folder / "key").write_text("5a" * 32 + "\n")
        self.keys = {"encryption": {"key_file": str(folder / "key")}} if is_encrypted else {}
        self.node = Node(folder / "source", binaries=old)
        self.nodes.callback(self.node.kill)

    def new_path(self) -> Path:
        self.paths += 1
        return self.folder / f"path{self.paths}"

    def config(self, name: str, **keys: object) -> Path:
        path = self.new_path()
        target = {"type": "file", "sub": {"dir": str(self.folder / "target"), "name": name}}
        path.write_text(json.dumps({"version": 1, "interval": "100ms"} | target | self.keys | keys))
        return path

    def start(self, binaries: Path, **archive_keys: object) -> None:
        self.node.kill()
        self.node.binaries = binaries
        self.node.start("-archive", self.config("archive", **archive_keys),
                        "-auto-backup", self.config("backup")).ready()

    def write(self) -> None:
        self.values.append(len(self.values))
        self.node.execute("CREATE TABLE IF NOT EXISTS t(v)",
                          ["INSERT INTO t VALUES(?)", self.values[-1]])

    def catch_up(self) -> None:
        index = self.node.status("store.raft.commit_index")
        skipped = self.node.var("uploader.num_uploads_skipped")
        self.node.wait_until(lambda: "last_base" in (status := self.node.status("archive"))
                             and status["archived_index"] >= index
                             and self.node.var("uploader.num_uploads_skipped") >= skipped + 2,
                             "the archive and the backup")

    def restore(self, binaries: Path, *arguments: str | Path) -> None:
        done = subprocess.run([binaries / "lockstep", "restore", *arguments], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        if done.returncode != 0 or (binaries == self.old and "warning" in done.stdout):
            raise Failure(f"{binaries}/lockstep restore {arguments} printed: {done.stdout}")

    def check(self, name: str, values: list[int], settings: set[str], moment: str = "") -> str:
        """Restores with both releases, and returns the log of this build's recovery."""
        source: list[str | Path] = [f"--{name}", self.config(name)]
        point = ["--to-time", moment] if moment else ["--latest"] if name == "archive" else []
        for binaries in self.old, self.new:
            what = f"the {name} {moment} with {binaries}"
            self.restore(binaries, *source, "--verify")
            self.restore(binaries, *source, *point, file := self.new_path())
            with closing(sqlite3.connect(file)) as database:
                expect(what, [row[0] for row in database.execute(QUERY)], values)
            node = Node(self.new_path(), binaries=binaries)
            self.nodes.callback(node.kill)
            config = self.config(name, **({"to_time": moment} if moment else {}))
            node.start("-auto-restore", config).ready()
            expect(f"-auto-restore of {what}", [row[0] for row in node.rows(QUERY)], values)
            found = node.json("/settings")
            expect(f"foreign_keys of {what}", found["foreign_keys"], True)
            node.kill()
        expect(f"the settings of {what}", {key for key in SETTINGS if found[key]}, settings)
        return node.output()

    def run(self) -> str:
        # The earlier release bootstraps the cluster, so that it supports the cluster version.
        if "check_vectors" not in self.node.start().ready().json("/settings"):
            return "skipped, because the earlier release lacks check_vectors"
        self.start(self.new)
        self.write()
        for name in "foreign_keys", "stream_foreign_keys":
            self.node.call("/settings", {name: True})
        self.catch_up()
        self.write()
        time.sleep(0.01)
        moment, earlier = datetime.now(UTC).isoformat(timespec="milliseconds"), list(self.values)
        time.sleep(0.01)
        self.write()
        for name in SETTINGS:
            self.node.call("/settings", {name: True})
        self.catch_up()
        self.check("backup", self.values, set(SETTINGS))
        self.check("archive", self.values, set(SETTINGS))
        self.check("archive", earlier, {"stream_foreign_keys"}, moment)

        # The earlier release continues the history, and deletes its first base.
        history = self.node.status("archive.history")
        folder = self.folder / "target/archive"
        bases, records = list(folder.glob("*/base-*")), set(folder.glob("settings/*"))
        self.start(self.old, retention="1s", base_interval="1s")

        def has_expired() -> bool:
            self.write()
            return not any(base.exists() for base in bases)
        self.node.wait_until(has_expired, "the deletion of the first base")
        self.start(self.old)
        self.write()
        self.catch_up()
        expect("the history", self.node.status("archive.history"), history)
        # Releases up to 0.7.0 record no settings, and must leave the records alone.
        is_recorded = bool(set(folder.glob("settings/*")) - records)
        if not is_recorded:
            expect("the records", set(folder.glob("settings/*")), records)
        log = self.check("archive", self.values, set(SETTINGS))
        expect("a warning of the archive", ARCHIVE_WARNING in log, not is_recorded)
        log = self.check("backup", self.values, set(SETTINGS) if is_recorded else set())
        expect("a warning of the backup", BACKUP_WARNING in log, not is_recorded)

        self.start(self.new)
        self.catch_up()
        for name in "archive", "backup":
            log = self.check(name, self.values, set(SETTINGS))
            expect(f"a warning of the {name}",
                   ARCHIVE_WARNING in log or BACKUP_WARNING in log, False)
        return "both releases restore the same rows"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=ROOT / "build/release/bin")
    parser.add_argument("previous", type=Path, help="the folder with the earlier programs")
    options = parser.parse_args()
    for is_encrypted in False, True:
        title = "with encryption" if is_encrypted else "without encryption"
        with tempfile.TemporaryDirectory(prefix="lockstep-backups.") as name:
            site = Site(Path(name), options.bin.resolve(), options.previous.resolve(), is_encrypted)
            try:
                with site.nodes:
                    outcome = site.run()
            except Failure as failure:
                print(f"check_backups: {title}: {failure}", file=sys.stderr)
                return 1
        print(f"check_backups: {title}: {outcome}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
