"""Gives PRAGMAs the rows that SQLite gives them, where 0.3.0 returns none or a wrong one."""
from __future__ import annotations

from ._hrana import Result
from ._sql import Sql, parse
from ._stream import Stream
from ._values import bind

# Setting one of these returns the value in effect, which may not be the one that was asked for.
_REPORT_THEIR_VALUE = frozenset({
    "busy_timeout", "hard_heap_limit", "journal_mode", "journal_size_limit", "locking_mode",
    "max_page_count", "mmap_size", "secure_delete", "soft_heap_limit", "threads",
    "wal_autocheckpoint"})
# The nodes checkpoint by themselves. SQLite reports -1 pages when it has no WAL to checkpoint.
_NO_CHECKPOINT = "SELECT 0 AS busy, -1 AS log, -1 AS checkpointed"


def complete_result(stream: Stream, sql: Sql, result: Result) -> Result:
    """Returns the result for the application, given the server's result of a PRAGMA."""
    # Release 0.3.0 applies these two only to writes, and reports the values of its readers.
    if sql.pragma == "query_only" and not sql.setting:
        query = f"SELECT {min(stream.value_of(sql.pragma), 1)} AS query_only"
    elif sql.pragma == "analysis_limit":
        query = f"SELECT {stream.value_of(sql.pragma)} AS analysis_limit"
    elif sql.pragma == "wal_checkpoint" and not result["cols"]:
        query = _NO_CHECKPOINT
    elif sql.pragma in _REPORT_THEIR_VALUE and not result["cols"]:
        query = f"PRAGMA {sql.pragma}"
    else:
        return result
    results: list[Result] = []
    stream.execute(parse(query), bind(parse(query)), results)
    return results[0]
