"""Keeps the rows that refer to a table while Alembic's batch mode rebuilds it.

Alembic copies the table, drops it and renames the copy. With foreign keys on, DROP TABLE first
deletes all rows, which runs the ON DELETE actions of other tables. Foreign keys cannot be turned
off inside a transaction, and committing in order to do so would make the migration non-atomic. So
triggers suppress the actions during the drop, and all references are checked before the commit.
"""
from __future__ import annotations

import contextlib
import re
from collections.abc import Iterator

from .._connection import Connection
from .._errors import Error, server_error

_NAME = r'"(?:[^"]|"")+"|[^\s".;]+'
_DROP = re.compile(rf"\s*DROP TABLE (?:({_NAME})\.)?({_NAME})\s*")
_COPY_PREFIX = "_alembic_tmp_"
_COPY_NAME_LENGTH = 50  # Alembic shortens the name of its copy to this length.


def _quote(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def _unquote(name: str) -> str:
    return name[1:-1].replace('""', '"') if name.startswith('"') else name


def has_foreign_keys(connection: Connection) -> bool:
    return bool(connection.execute("PRAGMA foreign_keys").fetchone()[0])


def tables_at_risk(connection: Connection, statement: str) -> tuple[str, list[str]]:
    """If `statement` is the drop of a rebuild, returns the schema and the referring tables."""
    match = _DROP.fullmatch(statement)
    if not match or not has_foreign_keys(connection):
        return "", []
    schema, table = _unquote(match[1] or "main"), _unquote(match[2])
    tables = f"{_quote(schema)}.sqlite_master"
    rows = connection.execute(
        f"SELECT DISTINCT t.name FROM {tables} AS t, pragma_foreign_key_list(t.name, ?) AS k "
        "WHERE t.type = 'table' AND k.\"table\" = ? COLLATE NOCASE "
        f"AND EXISTS (SELECT 1 FROM {tables} WHERE name = ? COLLATE NOCASE)",
        (schema, table, (_COPY_PREFIX + table)[:_COPY_NAME_LENGTH]))
    return schema, [row[0] for row in rows]


@contextlib.contextmanager
def keeping_rows(connection: Connection, schema: str, tables: list[str]) -> Iterator[None]:
    was_deferred = connection.execute("PRAGMA defer_foreign_keys").fetchone()[0]
    triggers = {f"{_quote(schema)}.lockstep_keep_{number}_{event}": (event, table)
                for number, table in enumerate(tables) for event in ("DELETE", "UPDATE")}
    connection.execute("SAVEPOINT lockstep_rebuild")
    try:
        for trigger, (event, table) in triggers.items():
            connection.execute(f"CREATE TRIGGER {trigger} BEFORE {event} ON {_quote(table)} "
                               "BEGIN SELECT RAISE(IGNORE); END")
        connection.execute("PRAGMA defer_foreign_keys = ON")
        yield
        for trigger in triggers:
            connection.execute(f"DROP TRIGGER IF EXISTS {trigger}")
        # This also makes SQLite forget the violations that the drop has caused.
        connection.execute("PRAGMA defer_foreign_keys = OFF")
        connection.execute(f"PRAGMA defer_foreign_keys = {was_deferred}")
    except BaseException:
        # If one of these fails, the transaction is lost and cannot commit the triggers.
        with contextlib.suppress(Error):
            connection.execute("ROLLBACK TO lockstep_rebuild")
            connection.execute(f"PRAGMA defer_foreign_keys = {was_deferred}")
            connection.execute("RELEASE lockstep_rebuild")
        raise
    connection.execute("RELEASE lockstep_rebuild")


def check_references(connection: Connection) -> None:
    violation = connection.execute("SELECT * FROM pragma_foreign_key_check LIMIT 1").fetchone()
    if violation:
        raise server_error(
            "SQLITE_CONSTRAINT",
            f"FOREIGN KEY constraint failed: row {violation[1]} of table {violation[0]!r} refers "
            f"to a missing row of {violation[2]!r}, so the migration was rolled back. Repair the "
            "rows that PRAGMA foreign_key_check lists, and run it again")
