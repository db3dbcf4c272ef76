"""Fetches a result that exceeds the server's limit for one response, in several parts."""
from __future__ import annotations

from typing import Any

from ._errors import Error
from ._hrana import Result
from ._sql import Sql, pageable_text
from ._stream import Stream
from ._values import bind

TOO_LARGE = "RESPONSE_TOO_LARGE"
_FIRST_ROWS = 20_000


def fetch_in_parts(stream: Stream, sql: Sql, parameters: Any) -> Result | None:
    """Runs the query once for each part, on one snapshot. Returns None if it cannot be split."""
    text = pageable_text(sql)
    if text is None:
        return None
    if stream.in_transaction:
        return _join_parts(stream, text, parameters)
    stream.begin_with_next(Sql("BEGIN"))
    try:
        return _join_parts(stream, text, parameters)
    finally:
        stream.rollback()


def _join_parts(stream: Stream, text: str, parameters: Any) -> Result:
    rows: list[Any] = []
    limit, may_grow = _FIRST_ROWS, True
    while True:
        # The subqueries hide the numbers from the planner, so every part has the same row order.
        part = Sql(f"{text} LIMIT (SELECT {limit}) OFFSET (SELECT {len(rows)})")
        results: list[Result] = []
        try:
            stream.execute(part, bind(part, parameters), results)
        except Error as error:
            if error.code != TOO_LARGE or limit == 1:
                raise
            limit, may_grow = limit // 2, False
            continue
        result = results[0]
        rows += result["rows"]
        if len(result["rows"]) < limit:
            result["rows"] = rows
            return result
        limit *= 2 if may_grow else 1
