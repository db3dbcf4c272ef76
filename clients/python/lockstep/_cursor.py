"""Cursor and Row, which behave like those of the sqlite3 module."""
from __future__ import annotations

import itertools
from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING, Any, Optional, TypeVar

from ._errors import Error, OperationalError, ProgrammingError, RetryableError
from ._hrana import Result
from ._paging import TOO_LARGE, fetch_in_parts
from ._sql import Kind, Sql, parse, split_script
from ._values import PARSE_COLNAMES, as_bytes, bind, decode_row, find_converter

if TYPE_CHECKING:
    from ._connection import Connection

Description = tuple[tuple[str, None, None, None, None, None, None], ...]
RowFactory = Optional[Callable[[Any, Any], Any]]
CursorT = TypeVar("CursorT", bound="Cursor")

# A request of this size is far below the server's limits, and its response can be stored whole
# with an idempotency key.
_BATCH_STATEMENTS_MAX = 2000
_BATCH_BYTES_MAX = 4 << 20


class Cursor:
    """Runs statements. A result arrives whole, so fetching needs no request."""

    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self.arraysize = 1
        self.description: Description | None = None
        self.rowcount = -1
        self.lastrowid: int | None = None
        self.row_factory: RowFactory = None
        self._rows: Iterator[tuple[Any, ...]] = iter(())
        self._is_closed = False

    def _check(self) -> None:
        if self._is_closed:
            raise ProgrammingError("Cannot operate on a closed cursor.")
        self.connection._check()

    def _reset(self) -> None:
        self._check()
        self.connection._failed_commit = None
        self.description, self.rowcount, self._rows = None, -1, iter(())

    def execute(self: CursorT, sql: str, parameters: Any = (), /) -> CursorT:
        self._reset()
        connection, parsed = self.connection, parse(sql)
        statement = bind(parsed, parameters)
        results: list[Result] = []
        with connection._lock:
            if parsed.changes_rows:
                connection._begin_implicitly()
            try:
                connection._stream.execute(parsed, statement, results)
            except Error as error:
                if error.code != TOO_LARGE or not (
                        whole := fetch_in_parts(connection._stream, parsed, parameters)):
                    raise
                results = [whole]
            self.lastrowid = connection._stream.last_rowid
        for result in results:
            if parsed.changes_rows:
                self.rowcount = int(result["affected_row_count"])
            if result["cols"]:
                self._set_rows(result)
        return self

    def _set_rows(self, result: Result) -> None:
        detect_types, text_factory = self.connection._detect_types, self.connection.text_factory
        names = [column["name"] for column in result["cols"]]
        if detect_types & PARSE_COLNAMES:
            names = [name.partition("[")[0].removesuffix(" ") if "[" in name else name
                     for name in names]
        self.description = tuple([(name, None, None, None, None, None, None) for name in names])
        self._rows = map(decode_row, result["rows"])
        if not detect_types and text_factory is str:
            return
        converters = [find_converter(column["name"], column["decltype"], detect_types)
                      for column in result["cols"]]
        if text_factory is str and not any(converters):
            return

        def convert(row: tuple[Any, ...]) -> tuple[Any, ...]:
            return tuple([
                (None if value in (None, "") or value == b"" else converter(as_bytes(value)))
                if converter else text_factory(value.encode())
                if text_factory is not str and isinstance(value, str) else value
                for converter, value in zip(converters, row)])
        self._rows = map(convert, self._rows)

    def executemany(self: CursorT, sql: str, rows: Iterable[Any], /) -> CursorT:
        self._reset()
        parsed = parse(sql)
        if parsed.kind is not Kind.WRITE:
            raise ProgrammingError("executemany() can only execute DML statements.")
        with self.connection._lock:
            if parsed.changes_rows:
                self.connection._begin_implicitly()
            count = self._run_all((parsed, bind(parsed, row)) for row in rows)
        self.rowcount = count if parsed.changes_rows else -1
        return self

    def executescript(self: CursorT, script: str, /) -> CursorT:
        """Commits an open transaction, and then runs the statements until one fails."""
        self._reset()
        if not isinstance(script, str):
            raise TypeError(f"the script must be a str, not {type(script).__name__}")
        if "\0" in script:
            raise ValueError("the script contains a null character; if it was read from a UTF-16 "
                             "file, open that file with encoding='utf-16'")
        with self.connection._lock:
            if not isinstance(self.connection._autocommit, bool):
                self.connection.commit()
            self._run_all((sql, bind(sql)) for sql in map(Sql, split_script(script)))
        return self

    def _run_all(self, statements: Iterator[tuple[Sql, bytes]]) -> int:
        """Runs statements in few requests, and returns the number of rows that they changed."""
        stream = self.connection._stream
        changed = committed = 0
        for batch in _batches(statements):
            results: list[Result] = []
            texts = list(dict.fromkeys(sql for sql, _ in batch))
            try:
                if len(batch) == 1:
                    stream.execute(*batch[0], results)
                else:
                    stream.run(texts, [statement for _, statement in batch], results)
            except RetryableError as error:
                if committed or (results and not stream.in_transaction):
                    raise _partly_done(error) from error
                raise
            changed += sum(int(result["affected_row_count"]) for result in results)
            committed += 0 if stream.in_transaction else len(results)
        return changed

    def __iter__(self: CursorT) -> CursorT:
        return self

    def __next__(self) -> Any:
        self._check()
        row = next(self._rows)
        return self.row_factory(self, row) if self.row_factory else row

    def _fetch(self, rows: Iterable[tuple[Any, ...]]) -> list[Any]:
        self._check()
        return [self.row_factory(self, row) for row in rows] if self.row_factory else list(rows)

    def fetchone(self) -> Any:
        return next(self, None)

    def fetchmany(self, size: int | None = None) -> list[Any]:
        size = self.arraysize if size is None else size
        return self._fetch(itertools.islice(self._rows, size if size >= 0 else None))

    def fetchall(self) -> list[Any]:
        return self._fetch(self._rows)

    def close(self) -> None:
        self._is_closed, self._rows = True, iter(())

    def setinputsizes(self, sizes: object, /) -> None:
        """Does nothing, as DB-API 2.0 allows."""

    def setoutputsize(self, size: object, column: object = None, /) -> None:
        """Does nothing, as DB-API 2.0 allows."""


def _partly_done(cause: Error) -> Error:
    error = OperationalError(f"earlier statements of this call have committed, but then: {cause}")
    error.code = cause.code
    return error


def _batches(statements: Iterator[tuple[Sql, bytes]]) -> Iterator[list[tuple[Sql, bytes]]]:
    """Groups reads and writes. Any other statement changes the connection, and stays alone."""
    batch: list[tuple[Sql, bytes]] = []
    size = 0
    while True:
        try:
            sql, statement = next(statements)
        except StopIteration:
            break
        except Exception:
            # As with SQLite, the rows before an invalid one are executed.
            if batch:
                yield batch
            raise
        is_alone = sql.kind not in (Kind.READ, Kind.WRITE) or sql.word in ("pragma", "vacuum")
        size += len(statement)
        if batch and (is_alone or len(batch) == _BATCH_STATEMENTS_MAX or size > _BATCH_BYTES_MAX):
            yield batch
            batch, size = [], len(statement)
        batch.append((sql, statement))
        if is_alone:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch


class Row:
    """A row factory whose rows are indexed by position, or by column name in any case."""

    __slots__ = ("_description", "_values")

    def __init__(self, cursor: Cursor, values: tuple[Any, ...], /) -> None:
        self._description, self._values = cursor.description or (), values

    def keys(self) -> list[str]:
        return [column[0] for column in self._description]

    def __getitem__(self, key: int | slice | str) -> Any:
        if not isinstance(key, str):
            return self._values[key]
        for column, value in zip(self._description, self._values):
            if column[0].lower() == key.lower():
                return value
        raise IndexError(f"the row has no column {key!r}")

    def __len__(self) -> int:
        return len(self._values)

    def __iter__(self) -> Iterator[Any]:
        return iter(self._values)

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Row):
            return NotImplemented
        return (self._description, self._values) == (other._description, other._values)

    def __hash__(self) -> int:
        return hash((self._description, self._values))

    def __repr__(self) -> str:
        return f"<lockstep.Row {dict(zip(self.keys(), self._values))}>"
