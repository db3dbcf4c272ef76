"""Gives a table the indexes that a rebuild would, under the same names.

Django derives the name of an index from its table and columns, and keeps it when these are renamed.
Only the next rebuild frees the old name, which a later migration may need for another index.
"""
from __future__ import annotations

import re
from typing import Any

from django.db.backends.ddl_references import Statement

from .._leftovers import SchemaObject

_DERIVED_NAME = re.compile(r".*_[0-9a-f]{8}(?:_uniq|_idx)?")
_EXISTING = """SELECT list.name, list."unique", info.name
    FROM pragma_index_list(%s) AS list, pragma_index_info(list.name) AS info
    WHERE list.origin = 'c' ORDER BY list.name, info.seqno"""

Shape = tuple[bool, tuple[Any, ...]]  # Whether the index is unique, and its columns.


def may_lose(index: SchemaObject, yields_to_other_table: bool) -> bool:
    """A rebuild loses the indexes that the model lacks, but no model is at hand for RunSQL.

    So an index counts as the model's if its name is derived. Where a table would be left without
    it, it also counts if the name is quoted as Django does.
    """
    return not (_DERIVED_NAME.fullmatch(index.name)
                or (yields_to_other_table and f'INDEX "{index.name}" ON' in index.sql))


def plan(editor: Any, model: Any) -> tuple[list[str], list[Any]]:
    """Returns the statements that drop indexes with outdated names, and those that create any."""
    existing = _existing(editor, model)
    wanted = {str(each.parts["name"]): each for each in _of_rebuild(editor, model)}
    # Two columns can have swapped their names. An expression has no name.
    outdated = [name for name, shape in existing.items()
                if _DERIVED_NAME.fullmatch(name[1:-1]) and None not in shape[1]
                and (name not in wanted or shape != _shape(wanted[name]))]
    missing = {name: each for name, each in wanted.items()
               if name not in existing or name in outdated}
    shapes = [_shape(each) for each in missing.values()]
    return ([f"DROP INDEX {name}" for name in outdated
             if name in missing or existing[name] in shapes], list(missing.values()))


def _existing(editor: Any, model: Any) -> dict[str, Shape]:
    shapes: dict[str, Shape] = {}
    with editor.connection.cursor() as cursor:
        rows = cursor.execute(_EXISTING, [model._meta.db_table.strip('"')]).fetchall()
    for name, is_unique, column in rows:
        name = editor.quote_name(name)
        shapes[name] = bool(is_unique), (*shapes.get(name, (False, ()))[1], column)
    return shapes


def _of_rebuild(editor: Any, model: Any) -> list[Any]:
    """table_sql() defers the unique indexes."""
    deferred, editor.deferred_sql = editor.deferred_sql, []
    try:
        editor.table_sql(model)
        statements = editor.deferred_sql + editor._model_indexes_sql(model)
    finally:
        editor.deferred_sql = deferred
    return [each for each in statements if isinstance(each, Statement) and "name" in each.parts]


def _shape(statement: Any) -> Shape:
    return (statement.template.startswith("CREATE UNIQUE"),
            tuple(getattr(statement.parts.get("columns"), "columns", ())))
