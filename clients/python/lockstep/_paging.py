"""Fetches a result that the server could neither stream nor fit into one response.

That happens in a write transaction, and with release 0.3.0. The query then runs once for each
part, on one snapshot, which is right only if every run gives the same rows and writes nothing.
"""
from __future__ import annotations

import json
from typing import Any

from ._errors import Error, server_error
from ._hrana import Result
from ._spool import Cells, Spool, SpoolError
from ._sql import Kind, Sql, pageable_text, parse
from ._stream import Stream
from ._values import bind, decode_row

_FIRST_ROWS = 256
# The time in which the client decodes and stores a part counts towards the transaction's idle
# limit. Smaller parts would run the query more often.
_PART_BYTES = 8 << 20
_GROWTH_MAX = 4
_SHRINKAGE = 8  # A part that was too large is asked for again with this many times fewer rows.
_OVERLAP_ROWS_MAX = 16
_SPOOLED_ROWS = 1000  # The application's fetches decode this many rows at a time.
_DETERMINISTIC = parse("SELECT name FROM pragma_function_list GROUP BY name "
                       "HAVING min(flags & 0x800)")  # That flag is SQLITE_DETERMINISTIC.
# These functions of full-text search only read, but lack the flag.
_SEARCH_FUNCTIONS = ("bm25", "highlight", "match", "matchinfo", "offsets", "snippet")
_TIME_FUNCTIONS = ("date", "datetime", "julianday", "strftime", "time", "timediff", "unixepoch")
_ADVICE = ("Run the query before the transaction's first write or lock, or on another connection, "
           "or select fewer rows")


class _NotPageable(Exception):
    pass


def is_too_large(error: Error) -> bool:
    # SQLITE_TOOBIG is also the code for a single value that is too large.
    return error.code == "RESPONSE_TOO_LARGE" or (
        error.code == "SQLITE_TOOBIG" and str(error).startswith("result too large"))


def fetch_in_parts(stream: Stream, sql: Sql, parameters: Any, error: Error) -> Result:
    """Follows `error`, for which is_too_large() holds. A refusal to split has the same code."""
    if sql.kind is not Kind.READ or sql.word not in ("select", "with"):
        raise _refusal(error, "the statement is not a SELECT", "Make it return fewer rows")
    text = pageable_text(sql)
    if text is None:
        raise _refusal(error, "the query has its own LIMIT")
    has_own_transaction = not stream.in_transaction
    if has_own_transaction:
        stream.begin_with_next(parse("BEGIN"))
    try:
        _check_functions(stream, text, parameters)
        return _join_parts(stream, text, parameters)
    except _NotPageable as reason:
        raise _refusal(error, str(reason)) from None
    except SpoolError as failure:
        raise server_error("SQLITE_FULL", str(failure)) from None
    finally:
        if has_own_transaction:
            stream.rollback()


def _refusal(error: Error, reason: str, advice: str = _ADVICE) -> Error:
    return server_error(
        error.code or "", f"{error}. The server does not stream a result in a write transaction, "
        "and a result that is not streamed is limited to 64 MiB. The client cannot fetch it in "
        f"parts, because {reason}. {advice}")


def _run(stream: Stream, sql: Sql, parameters: Any = ()) -> Result:
    results: list[Result] = []
    stream.execute(sql, bind(sql, parameters), results)
    return results[0]


def _check_functions(stream: Stream, text: str, parameters: Any) -> None:
    """Reads the compiled query, because its text does not show what its views call."""
    allowed = {*_SEARCH_FUNCTIONS,
               *(decode_row(row)[0] for row in _run(stream, _DETERMINISTIC)["rows"])}
    explain = Sql(f"EXPLAIN {text}")
    has_now, reads_time = b'"now"' in bind(explain, parameters).lower(), False
    for row in _run(stream, explain, parameters)["rows"]:
        opcode, operand = row[1]["value"], str(row[5].get("value")).lower()
        has_now = has_now or (opcode == "String8" and operand == "now")
        if opcode == "Function":
            name = operand.partition("(")[0]
            reads_time = reads_time or name in _TIME_FUNCTIONS
            has_now = has_now or (name in _TIME_FUNCTIONS and row[3]["value"] == "0")  # No argument
            if name not in allowed and name not in _TIME_FUNCTIONS:
                raise _NotPageable(f"it calls {name}(), which is not deterministic")
    if reads_time and has_now:
        raise _NotPageable("it may ask for the current time")


def _join_parts(stream: Stream, text: str, parameters: Any) -> Result:
    """Each part begins with the last rows of the one before it, which shows rows that moved."""
    spool, count = Spool(), 0
    last: list[Cells] = []
    limit = _FIRST_ROWS
    while True:
        overlap = min(len(last), limit // 2)
        # The subqueries hide the numbers from the planner, so every part has the same row order.
        part = Sql(f"{text} LIMIT (SELECT {limit}) OFFSET (SELECT {count - overlap})")
        try:
            result = _run(stream, part, parameters)
        except Error as error:
            if not is_too_large(error):
                raise
            if limit == 1:
                raise _refusal(error, f"row {count + 1} alone is too large",
                               "Select fewer or shorter values") from None
            limit = max(1, limit // _SHRINKAGE)
            continue
        rows = list(result["rows"])
        if rows[:overlap] != last[len(last) - overlap:]:
            raise _NotPageable("its rows differed when it was run again")
        size = 0
        for start in range(overlap, len(rows), _SPOOLED_ROWS):
            encoded = json.dumps(rows[start:start + _SPOOLED_ROWS]).encode()
            spool.add(encoded)
            size += len(encoded)
        if len(rows) < limit:
            return result | {"rows": spool}
        count, last = count + len(rows) - overlap, rows[-_OVERLAP_ROWS_MAX:]
        limit = max(2, min(_GROWTH_MAX * limit, (limit - overlap) * _PART_BYTES // size))
