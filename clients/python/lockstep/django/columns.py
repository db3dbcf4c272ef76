"""The SQL of a field's column, as far as the schema editor needs it to avoid a rebuild."""
from __future__ import annotations

import copy
import re
from typing import Any

import django
from django.db.models import NOT_PROVIDED, Value

from .._alter import is_constant

# Django's introspection splits a table's SQL at commas and searches it for these words, also inside
# strings, and it takes a backslash for an escape.
_CONFUSES_INTROSPECTION = re.compile(r"[,\\]|collate|references|primary key", re.I)


def has_db_default(field: Any) -> bool:
    return getattr(field, "db_default", NOT_PROVIDED) is not NOT_PROVIDED


def is_generated(field: Any) -> bool:
    return bool(getattr(field, "generated", False))


def default_sql(editor: Any, field: Any) -> str:
    """The expression that gives existing rows their value. It calls a callable default."""
    if has_db_default(field):
        return str(editor.db_default_sql(field)[0])
    return str(editor.quote_value(editor.effective_default(field)))


def added_definition(editor: Any, model: Any, field: Any) -> str | None:
    """The definition for ADD COLUMN, or None if Django's own method should add the field."""
    column_type = field.db_parameters(connection=editor.connection)["type"]
    if column_type is None or field.primary_key or field.unique or is_generated(field):
        return None
    default = default_sql(editor, field)
    # Django then adds the column in place by itself, and leaves the table's indexes as they are.
    if django.VERSION >= (4, 1) and field.null and (
            default == "NULL" if not has_db_default(field)
            else not field.has_default() and isinstance(field.db_default, Value)):
        return None
    if not is_constant(default, column_type) or (default == "NULL" and not field.null):
        return None
    if has_db_default(field) or default == "NULL":
        return _definition(editor, model, field)
    if default.startswith("'") and _CONFUSES_INTROSPECTION.search(default):
        text = default[1:-1].replace("''", "'")
        default = f"(CAST(X'{text.encode().hex()}' AS TEXT))"
    return _definition(editor, model, field, f" DEFAULT {default}")


def differ_at_most_in_null(editor: Any, model: Any, old: Any, new: Any) -> bool:
    """Tells whether both fields have the same column and index, except for NOT NULL."""
    if is_generated(old) or is_generated(new):
        return False
    relaxed = copy.copy(old)
    relaxed.null = new.null
    before, after = ((each.column, each.db_index, _definition(editor, model, each))
                     for each in (relaxed, new))
    return before[2] is not None and before == after


def _definition(editor: Any, model: Any, field: Any, default_clause: str = "") -> str | None:
    """What CREATE TABLE would have after the column's name, or None if that needs parameters."""
    definition, parameters = editor.column_sql(model, field)
    if parameters:
        return None
    definition += default_clause
    if check := field.db_parameters(connection=editor.connection)["check"]:
        definition += " " + editor.sql_check_constraint % {"check": check}
    if suffix := field.db_type_suffix(connection=editor.connection):
        definition += f" {suffix}"
    if field.remote_field and field.db_constraint:
        target = field.remote_field.model._meta
        on_delete = getattr(editor, "_create_on_delete_sql", None)  # Django 6.1 added it.
        definition += " " + editor.sql_create_inline_fk % {
            "to_table": editor.quote_name(target.db_table),
            "to_column": editor.quote_name(target.get_field(field.remote_field.field_name).column),
            "on_delete_db": on_delete(model, field) if on_delete else ""}
    return str(definition)
