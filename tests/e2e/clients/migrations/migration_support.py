"""What the tests of Django's and Alembic's migrations share: a node behind a proxy, and probes.

The proxy can make the node look like one with SQLite 3.46.1. LOCKSTEP_SEEDS changes the number of
generated sequences.
"""
# mypy: disable-error-code="import"
import os
import re
import sqlite3
import sys
import warnings
from collections.abc import Iterable
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[1]))
from python_support import Proxy, require_modules  # noqa: E402
from harness import NodeTest  # noqa: E402
import lockstep  # noqa: E402

__all__ = ["NEW_FORMS", "SEEDS", "MigrationTest", "behaviour", "describe", "require_modules",
           "triggers_and_indexes"]

SEEDS = int(os.environ.get("LOCKSTEP_SEEDS", "20"))
NEW_FORMS = ("SET NOT NULL", "DROP NOT NULL", "ADD CONSTRAINT", "DROP CONSTRAINT")
TABLES = "SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT LIKE 'sqlite%'"


def as_old_sqlite(body: bytes) -> bytes:
    body = re.sub("|".join(NEW_FORMS).encode(), rb"syntax error \g<0>", body)
    return body.replace(b"sqlite_version()", b"'3.46.1'")


class MigrationTest(NodeTest):
    """`proxy` is for the code under test. `db` is a direct connection in autocommit mode."""

    def setUp(self) -> None:
        super().setUp()
        self.server = self.node("", "-transaction-idle-timeout=5m", "-cdc-config=feed")
        self.server.start().ready()
        self.proxy = Proxy(self.server.http)
        self.addCleanup(self.proxy.close)
        self.db = lockstep.connect(self.server.http, isolation_level=None, timeout=90,
                                   node_timeout=60)
        self.addCleanup(self.db.close)
        self.warned = self.enterContext(warnings.catch_warnings(record=True))
        warnings.simplefilter("always", RuntimeWarning)

    def use_old_sqlite(self) -> None:
        self.proxy.rewrite = as_old_sqlite

    def sent(self) -> str:
        """Returns the requests since the last call."""
        text = b"\n".join(self.proxy.requests).decode()
        self.proxy.requests.clear()
        return text

    def rows(self, query: str) -> list[Any]:
        return list(self.db.execute(query))

    def compare_objects(self, reference: Any, message: str) -> set[str]:
        """Returns the objects that only the cluster has. They must be written by hand."""
        ours, theirs = triggers_and_indexes(self.db), triggers_and_indexes(reference)
        survivors = {name for name in ours if name.startswith("manual") and name not in theirs}
        self.assertEqual({name: ours[name] for name in ours.keys() - survivors}, theirs, message)
        return survivors

    def drop_tables(self) -> None:
        self.db.executescript("PRAGMA foreign_keys = OFF;" + "".join(
            f'DROP TABLE "{name}";' for name, in self.rows(TABLES)))


def triggers_and_indexes(db: Any) -> dict[str, str]:
    """Whether a name is quoted depends on the renames that it has been through."""
    return {name: sql.replace('"', "") for name, sql in db.execute(
        "SELECT name, sql FROM sqlite_master WHERE type IN ('index', 'trigger') "
        "AND name NOT LIKE 'sqlite%'")}


def describe(error: BaseException) -> str:
    """SQLite names the first check that fails, and a rebuild puts the checks in another order."""
    return re.sub("(CHECK constraint failed).*", r"\1", f"{type(error).__name__}: {error}")


def behaviour(db: Any, tables: Iterable[str]) -> dict[str, object]:
    """Returns each column's values with their types, and what writes to the column do."""
    seen: dict[str, object] = {}
    db.execute("BEGIN")
    for table in tables:
        columns = db.execute(f"SELECT name FROM pragma_table_xinfo('{table}')").fetchall()
        for column, in columns:
            seen[f"{table}.{column}"] = db.execute(
                f'SELECT id, typeof("{column}"), "{column}" FROM {table} ORDER BY id').fetchall()
        for column, in columns:
            for value in () if column == "id" else ("NULL", "-7", "500"):
                # If no constraint fails the statement, an overflow does, so it changes nothing.
                update = (f'UPDATE {table} SET "{column}" = {value} WHERE id < 3 '
                          "RETURNING abs(-9223372036854775807 - (id = 2))")
                try:
                    db.execute(update).fetchall()
                except (lockstep.DatabaseError, sqlite3.DatabaseError) as error:
                    seen[update] = describe(error)
    db.execute("ROLLBACK")
    return seen
