"""What the tests of automatic backup and restore share."""
import gzip
import json
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[2] / "support"))
from harness import BIN, Json, Node, NodeTest, wait_until  # noqa: E402

__all__ = ["BIN", "FINGERPRINT", "BackupTest", "all_output", "random_rows", "settle", "wait_for",
           "wait_for_archive", "wait_until"]


def wait_for(node: Node, counter: str, more: int = 0) -> None:
    """Waits until a counter of /debug/vars is positive, or has grown by `more`."""
    target = node.var(counter) + more if more else 1
    node.wait_until(lambda: node.var(counter) >= target, f"{counter} to reach {target}")


def settle(node: Node) -> None:
    """Waits until the stored backup is current."""
    wait_for(node, "uploader.num_uploads_skipped", 2)


def wait_for_archive(node: Node, index: int = 0) -> None:
    """Waits until the archive has a base, and the log up to `index`."""
    def is_archived() -> bool:
        status = node.status("archive")
        return "last_base" in status and status["archived_index"] >= index
    node.wait_until(is_archived, f"index {index} in the archive")


def all_output(node: Node) -> str:
    pages = [node.call(path).decode() for path in ("/status", "/metrics", "/debug/vars")]
    return "".join(pages) + node.output()


class BackupTest(NodeTest):
    def config(self, kind: str, sub: Json, **settings: object) -> str:
        path = self.new_path("config")
        path.write_text(
            json.dumps({"version": 1, "type": kind, "interval": "100ms", "sub": sub} | settings))
        return str(path)

    def restore(self, *arguments: str) -> tuple[int, str]:
        """Runs `lockstep restore`, and returns its exit code and all its output."""
        done = subprocess.run([str(BIN / "lockstep"), "restore", *arguments], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        return done.returncode, done.stdout

    def assert_restore_fails(self, reason: str, *arguments: str) -> None:
        code, text = self.restore(*arguments)
        self.assertEqual(code, 1, text)
        self.assertIn(reason, text)

    def query_backup(self, content: bytes, sql: str) -> list[Any]:
        path = self.new_path("copy")
        path.write_bytes(gzip.decompress(content) if content.startswith(b"\x1f\x8b") else content)
        with closing(sqlite3.connect(path)) as database:
            return database.execute(sql).fetchall()


def random_rows(megabytes: int) -> str:
    return ("CREATE TABLE t AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "
            f"WHERE i < {megabytes * 10}) SELECT i, randomblob(100000) AS v FROM n")


FINGERPRINT = "SELECT count(*), group_concat(hex(substr(v, 50000, 4))) FROM t"
