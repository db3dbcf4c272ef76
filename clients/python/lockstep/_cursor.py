"""Cursor and Row, which behave like those of the sqlite3 module."""
from __future__ import annotations

import contextlib
import functools
import itertools
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any, Optional, TypeVar

from ._batch import Batch
from ._errors import Error, ProgrammingError
from ._hrana import Result
from ._paging import fetch_in_parts, is_too_large
from ._pragmas import complete_result
from ._spool import Cells
from ._sql import Kind, Sql, Statement, parse, split_script
from ._values import PARSE_COLNAMES, Converter, bind, convert_cell, decode_row, find_converter

if TYPE_CHECKING:
    from ._connection import Connection

Description = tuple[tuple[str, None, None, None, None, None, None], ...]
RowFactory = Optional[Callable[[Any, Any], Any]]
CursorT = TypeVar("CursorT", bound="Cursor")


class Cursor:
    """Runs statements. A result arrives whole, so fetching needs no request."""

    def __init__(self, connection: Connection) -> None:
        if not hasattr(connection, "_stream"):
            raise TypeError(f"a cursor needs a Connection, not {type(connection).__name__}")
        self.connection = connection
        self.arraysize = 1
        self.description: Description | None = None
        self.rowcount = -1
        self.lastrowid: int | None = None
        self.row_factory: RowFactory = None
        self._rows: Iterator[Cells] = iter(())
        self._columns: list[dict[str, Any]] = []
        self._converters: list[tuple[int, Converter]] = []  # With the positions of their columns.
        self._is_closed = False

    def _check(self) -> None:
        if self._is_closed:
            raise ProgrammingError("Cannot operate on a closed cursor.")
        self.connection._check()

    def _reset(self) -> None:
        self._check()
        self.description, self.rowcount, self._rows = None, -1, iter(())

    def execute(self: CursorT, sql: str, parameters: Any = (), /) -> CursorT:
        self._reset()
        connection, parsed = self.connection, parse(sql)
        results: list[Result] = []
        with connection._lock:
            stream = connection._prepare_statement()
            has_begun = parsed.changes_rows and connection._begin_implicitly()
            statement = bind(parsed, parameters)
            try:
                stream.execute(parsed, statement, results)
            except Error as error:
                if has_begun:
                    connection._undo_begin_if_invalid(parsed, error)
                if not is_too_large(error):
                    raise
                results = [fetch_in_parts(stream, parsed, parameters, error)]
            if parsed.pragma and results:
                results = [complete_result(stream, parsed, results[0])]
            self.lastrowid = stream.counters.last_rowid
        for result in results:
            if parsed.changes_rows:
                self.rowcount = int(result["affected_row_count"])
            if result["cols"]:
                self._set_rows(result)
        return self

    def _set_rows(self, result: Result) -> None:
        detect_types, columns = self.connection._detect_types, result["cols"]
        names = [column["name"] for column in columns]
        if detect_types & PARSE_COLNAMES:
            names = [name.partition("[")[0].removesuffix(" ") if "[" in name else name
                     for name in names]
        self.description = tuple([(name, None, None, None, None, None, None) for name in names])
        self._columns = columns
        self._converters = [
            (position, converter) for position, column in enumerate(columns)
            if (converter := find_converter(column["name"], column["decltype"], detect_types))
        ] if detect_types else []
        self._rows = iter(result["rows"])

    def _convert(self, cells: Cells) -> Any:
        """As with sqlite3, a row that cannot be converted stays the next one."""
        try:
            row = self._decode(cells)
        except BaseException:
            self._rows = itertools.chain([cells], self._rows)
            raise
        factory = self.row_factory
        if not factory:
            return row
        return factory(_sqlite3_cursor(self.description) if _is_sqlite3_row(factory) else self, row)

    def _decode(self, cells: Cells) -> tuple[Any, ...]:
        text_factory = self.connection.text_factory
        if text_factory is str:
            try:
                row = decode_row(cells)
            except UnicodeDecodeError:
                pass
            else:
                if not self._converters:
                    return row
                values = list(row)
                for position, converter in self._converters:
                    values[position] = convert_cell(cells[position], "", converter, str)
                return tuple(values)
        converters = dict(self._converters)
        return tuple([convert_cell(cell, column["name"], converters.get(position), text_factory)
                      for position, (cell, column) in enumerate(zip(cells, self._columns))])

    def executemany(self: CursorT, sql: str, rows: Iterable[Any], /) -> CursorT:
        self._reset()
        connection, parsed, rest = self.connection, parse(sql), iter(rows)
        if parsed.kind is not Kind.WRITE:
            raise ProgrammingError("executemany() can only execute DML statements.")
        with connection._lock:
            batch = Batch(connection._prepare_statement())
            has_begun = parsed.changes_rows and connection._begin_implicitly()
            self._rows = iter(_refuse_own_rows, None)
            earlier = self._take_read_ahead(rest, parsed)
            try:
                self._run_all(batch, itertools.chain(
                    earlier, ((parsed, bind(parsed, row)) for row in rest)))
            except Error as error:
                if rest is rows:
                    connection._read_ahead = rest, [*batch.skipped, *earlier]
                if has_begun and not batch.may_have_effects:
                    connection._undo_begin_if_invalid(parsed, error)
                raise
            finally:
                self._rows = iter(())
        self.rowcount = batch.changed_rows if parsed.changes_rows else -1
        return self

    def _take_read_ahead(self, rows: Iterator[Any], sql: Sql) -> Iterator[Statement]:
        """Returns the rows that a failed executemany took from this iterator and did not run.

        With sqlite3, a program can skip a bad row by passing the same iterator again.
        """
        source, skipped = self.connection._read_ahead
        if source is not rows:
            return iter(())
        self.connection._read_ahead = None, []
        return ((sql, sql.json + statement[len(old.json):]) for old, statement in skipped)

    def executescript(self: CursorT, script: str, /) -> CursorT:
        """Runs the statements until one fails. By default it first commits an open transaction."""
        self._check()
        if not isinstance(script, str):
            raise TypeError(f"the script must be a str, not {type(script).__name__}")
        if "\0" in script:
            raise ValueError("the script contains a null character; if it was read from a UTF-16 "
                             "file, open that file with encoding='utf-16'")
        script.encode()  # As with sqlite3, a lone surrogate fails the script before it starts.
        with self.connection._lock:
            batch = Batch(self.connection._prepare_statement())
            if not isinstance(self.connection._autocommit, bool):
                self.connection.commit()
            self._run_all(batch, ((sql, bind(sql)) for sql in map(Sql, split_script(script))))
        return self

    def _run_all(self, batch: Batch, statements: Iterator[Statement]) -> None:
        connection = self.connection
        outer, connection._batch = connection._batch, batch
        try:
            try:
                for sql, statement in statements:
                    batch.add(sql, statement)
            except Exception:
                batch.flush()  # As with sqlite3, the rows before an invalid one are executed.
                raise
            batch.flush()
        finally:
            connection._batch = outer

    def __iter__(self: CursorT) -> CursorT:
        return self

    def __next__(self) -> Any:
        self._check()
        return self._convert(next(self._rows))

    def _fetch(self, rows: Iterable[Cells]) -> list[Any]:
        self._check()
        return [self._convert(cells) for cells in rows]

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


def _is_sqlite3_row(factory: object) -> bool:
    """A program that has this class has imported its module, which some Pythons lack."""
    module = sys.modules.get("_sqlite3")
    return module is not None and isinstance(factory, type) and issubclass(factory, module.Row)


@functools.lru_cache(maxsize=256)
def _sqlite3_cursor(description: Description) -> Any:
    """sqlite3.Row accepts only a cursor of its own module, and reads only the description."""
    columns = ", ".join('0 AS "' + name.replace('"', '""') + '"' for name, *_ in description)
    with contextlib.closing(sys.modules["_sqlite3"].connect(":memory:")) as connection:
        return connection.execute(f"SELECT {columns} WHERE 0")


def _refuse_own_rows() -> Cells:
    raise ProgrammingError("Recursive use of cursors not allowed. executemany() has discarded this "
                           "cursor's rows; read them with another cursor")


class Row:
    """A row factory whose rows are indexed by position, or by column name in any case."""

    __slots__ = ("_description", "_values")

    def __init__(self, cursor: Cursor, values: tuple[Any, ...], /) -> None:
        if not isinstance(cursor, Cursor) or not isinstance(values, tuple):
            raise TypeError(f"a Row needs a Cursor and a tuple, not {type(cursor).__name__} and "
                            f"{type(values).__name__}")
        self._description, self._values = cursor.description or (), values

    def keys(self) -> list[str]:
        return [column[0] for column in self._description]

    def __getitem__(self, key: int | slice | str) -> Any:
        if not isinstance(key, str):
            return self._values[key]
        for column, value in zip(self._description, self._values):
            name = column[0]
            # As with sqlite3, case is ignored only in ASCII names.
            if name == key or (name.isascii() and key.isascii() and name.lower() == key.lower()):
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


Sequence.register(Row)
