"""The rules for changing a table in place, which Django's and Alembic's migrations share.

A change in place is only an attempt. If SQLite refuses it, the framework rebuilds the table, so a
migration that must fail does so with the framework's usual error.
"""
from __future__ import annotations

import re

from ._errors import unwrap

# SQLite 3.53 added SET NOT NULL, DROP NOT NULL, ADD CHECK and DROP CONSTRAINT. Once a transaction
# has the writer, the leader runs this query. The result is not the version itself, so that the
# client can repeat the transaction on a new leader with another version that also suffices.
CAN_ALTER_CONSTRAINTS = "SELECT CAST(substr(sqlite_version(), 3) AS INTEGER) >= 53"

_TEXT_OR_BLOB = re.compile(r"'(?:[^'\0]|'')*'|x'[0-9a-f]*'|null|true|false", re.I)
_INTEGER = re.compile(r"[-+]?[0-9]{1,18}")
_NUMBER = re.compile(r"[-+]?(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:e[-+]?[0-9]+)?", re.I)
_TEXT_TYPE = re.compile("char|clob|text", re.I)
_DATE_FUNCTION = re.compile(
    r"\b(?:date|time|datetime|julianday|unixepoch|strftime|timediff)\s*\(", re.I)


def is_constant(default: str, column_type: str) -> bool:
    """Tells whether old rows would read the same value from `default` as a rebuild would store."""
    while default.startswith("(") and default.endswith(")"):
        default = default[1:-1].strip()
    if _TEXT_OR_BLOB.fullmatch(default) or _INTEGER.fullmatch(default):
        return True
    # In a text column, old rows would read 1.50 as '1.50', but a rebuild stores '1.5'.
    return bool(_NUMBER.fullmatch(default)) and not _TEXT_TYPE.search(column_type)


def add_check_statements(table: str, name: str, condition: str) -> list[str]:
    """Returns equivalent statements to try in turn, or none. The names must be quoted.

    A check accepts a row for which its condition is NULL, but ALTER TABLE refuses such a row. The
    second statement therefore turns NULL into true. It has no space after the comma, on which
    Django's introspection would fail.
    """
    # A check that reads the clock fails every write. A rebuild notices that; ALTER TABLE does not.
    if _DATE_FUNCTION.search(condition):
        return []
    return [f"ALTER TABLE {table} ADD CONSTRAINT {name} CHECK ({each})"
            for each in (condition, f"coalesce({condition},1)")]


def set_nullable_statement(table: str, column: str, is_nullable: bool) -> str:
    return f"ALTER TABLE {table} ALTER COLUMN {column} {'DROP' if is_nullable else 'SET'} NOT NULL"


def unquote(name: str) -> str:
    if name[0] in "\"`'":
        return name[1:-1].replace(name[0] * 2, name[0])
    return name[1:-1] if name[0] == "[" else name


def is_refusal(error: BaseException) -> bool:
    """Tells whether SQLite itself has failed the statement, which leaves the transaction open."""
    found = unwrap(error)
    return found is not None and found.code in ("SQLITE_ERROR", "SQLITE_CONSTRAINT")
