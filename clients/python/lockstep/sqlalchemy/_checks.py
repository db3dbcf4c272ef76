"""Finds the CHECK constraints in a CREATE TABLE statement.

SQLAlchemy's own reflection needs each check on a line of its own. ALTER TABLE does not keep that
layout, and Alembic would then rebuild the table with mangled checks.
"""
from __future__ import annotations

from typing import Any

from .._alter import unquote
from .._sql import token_matches


def parse(table_sql: str) -> list[dict[str, Any]]:
    """Returns the checks in the form and order of Inspector.get_check_constraints()."""
    checks: list[dict[str, Any]] = []
    depth, previous, name_tokens = 0, "", ""
    start = name = None
    for match in token_matches(table_sql):
        word = match[1].lower()
        if depth == 1:
            if word == "(" and previous == "check":
                start = match.end()
            elif word == "check":
                name, name_tokens = unquote(name_tokens) if name_tokens else None, ""
            elif previous == "constraint":
                name_tokens = match[1]
            elif word[0] in "\"`'" and name_tokens.endswith(word[0]):
                name_tokens += match[1]  # A doubled quote splits a name into two tokens.
            else:
                name_tokens = ""
        depth += (word == "(") - (word == ")")
        if depth == 1 and start is not None:
            checks.append({"sqltext": table_sql[start:match.start()].strip(" "), "name": name})
            start = None
        previous = word
    return sorted(checks, key=lambda check: check["name"] or "~")
