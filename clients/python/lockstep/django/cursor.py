"""Cursors that accept Django's placeholders, %s and %(name)s."""
import re
from collections.abc import Iterable, Mapping
from itertools import chain
from typing import Any

from .. import Cursor

POSITIONAL = re.compile("%[s%]")


def convert_placeholders(sql: str, parameters: object) -> str:
    if isinstance(parameters, Mapping):
        return sql % {name: f":{name}" for name in parameters}
    if "%%" not in sql:
        return sql.replace("%s", "?")
    return POSITIONAL.sub(lambda match: "?" if match[0] == "%s" else "%", sql)


class FormatCursor(Cursor):
    def execute(self, sql: str, parameters: Any = None, /) -> Any:
        if parameters is None:
            return super().execute(sql)
        return super().execute(convert_placeholders(sql, parameters), parameters)

    def executemany(self, sql: str, rows: Iterable[Any], /) -> Any:
        rest = iter(rows)
        for first in rest:
            return super().executemany(convert_placeholders(sql, first), chain([first], rest))
        return super().executemany(convert_placeholders(sql, ()), [])
