"""Small file systems for tests. They exist only in the test's own mount namespace."""
import os
import subprocess
import sys
import unittest
from pathlib import Path

from harness import BIN, Node
from requirements import skip


def enter_mount_namespace() -> None:
    """Starts the test again in a namespace in which it may mount, unless it is there already."""
    if os.environ.get("LOCKSTEP_MAY_MOUNT"):
        return
    if subprocess.run(["unshare", "-rm", "true"]).returncode != 0:
        skip("this user may not create a mount namespace")
    os.execvpe("unshare", ["unshare", "-rm", sys.executable, *sys.argv],
               os.environ | {"LOCKSTEP_MAY_MOUNT": "1", "BIN": str(BIN)})


def mount_disk(test: unittest.TestCase, folder: Path, mib: int) -> None:
    folder.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={mib}m", "tmpfs", folder], check=True)
    test.addCleanup(subprocess.check_call, ["umount", "-l", folder])


def add_pages(table: str, count: int) -> str:
    """A statement that adds this many pages to a table of one column."""
    return (f"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {count}) "
            f"INSERT INTO {table} SELECT printf('%.4000c', 'x') FROM n")


def fill_disk(node: Node, table: str) -> str:
    """Inserts until even one row is refused, and returns that response."""
    for count in 500, 20, 1:
        while "is full" not in (text := node.request("/db/execute", [add_pages(table, count)])[1]):
            if not node.is_running() or "no such table" in text:
                raise node.failure(f"responded with {text}")
    return text
