"""Cursors that accept Django's placeholders, %s and %(name)s."""
import re
from collections.abc import Iterable, Mapping
from itertools import chain
from typing import Any

from .. import Cursor, NotSupportedError, OperationalError

POSITIONAL = re.compile("%[s%]")
# SQLite says "unknown function" if the call is in a column's default.
MISSING_FUNCTION = re.compile(
    r"(?:no such|unknown) function: (any_value|bit_and|bit_or|bit_xor|uuidv4|uuidv7)\b", re.I)


def convert_placeholders(sql: str, parameters: object) -> str:
    if isinstance(parameters, Mapping):
        return sql % {name: f":{name}" for name in parameters}
    if "%%" not in sql:
        return sql.replace("%s", "?")
    return POSITIONAL.sub(lambda match: "?" if match[0] == "%s" else "%", sql)


def refuse_old_server(error: OperationalError) -> None:
    """Raises NotSupportedError if the node lacks a function of Django 6."""
    if missing := MISSING_FUNCTION.match(str(error)):
        raise NotSupportedError(f"{error}. Lockstep 0.3.0 and earlier lack {missing[1]}(); "
                                "upgrade every node of the cluster.") from error


class FormatCursor(Cursor):
    def execute(self, sql: str, parameters: Any = None, /) -> Any:
        try:
            if parameters is None:
                return super().execute(sql)
            return super().execute(convert_placeholders(sql, parameters), parameters)
        except OperationalError as error:
            refuse_old_server(error)
            raise

    def executemany(self, sql: str, rows: Iterable[Any], /) -> Any:
        rest = iter(rows)
        for first in rest:
            return super().executemany(convert_placeholders(sql, first), chain([first], rest))
        return super().executemany(convert_placeholders(sql, ()), [])
