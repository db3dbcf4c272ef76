"""Holds the rows of a large result, in a temporary file if need be, until they are fetched."""
from __future__ import annotations

import hashlib
import json
import os
import tempfile
import zlib
from collections.abc import Iterator
from typing import IO, Any

from ._errors import OperationalError

Cells = list[dict[str, Any]]  # One row, as the protocol has it.

# The server writes the REAL -0.0 as -0 and 1.0 as 1. An INTEGER is a string.
decode_json = json.JSONDecoder(parse_int=float).decode
_MEMORY_BYTES_MAX = 4 << 20


class SpoolError(Exception):
    """The temporary file cannot be written. It is no OSError, which would count as the socket's."""


class Spool:
    """A sequence of parts, each of which is a JSON array of rows. It is filled, and then read."""

    def __init__(self) -> None:
        self._parts: list[bytes | tuple[int, int]] = []  # A part, or its offset and size in _file.
        self.size = 0  # The bytes of all parts.
        self._memory_bytes = self._file_bytes = 0
        self._file: IO[bytes] | None = None

    def __del__(self) -> None:
        if self._file:
            self._file.close()

    def add(self, part: bytes) -> None:
        self.size += len(part)
        # The part that crosses the limit stays in memory too. It may be a single large value,
        # which takes several times as long to compress as to receive.
        if self._memory_bytes < _MEMORY_BYTES_MAX:
            self._memory_bytes += len(part)
            return self._parts.append(part)
        # The protocol's JSON is several times as large as the data, and /tmp may be in memory.
        packed = zlib.compress(part, 1)
        try:
            self._file = self._file or tempfile.TemporaryFile(buffering=0, prefix="lockstep-")
            rest = memoryview(packed)
            while rest:
                rest = rest[self._file.write(rest):]
        except OSError as error:
            if error.errno is None:
                raise  # It comes from a signal handler of the application.
            raise SpoolError(
                f"cannot store a large result in the temporary directory {tempfile.tempdir!r}, "
                f"after {self._file_bytes} bytes: {error.strerror}. Make room there, set TMPDIR to "
                "another directory, or select fewer rows") from None
        self._parts.append((self._file_bytes, len(packed)))
        self._file_bytes += len(packed)

    def read(self, index: int) -> bytes | None:
        """Returns a part, or None after the last."""
        if index == len(self._parts):
            return None
        part = self._parts[index]
        if isinstance(part, bytes):
            return part
        assert self._file
        offset, size = part
        if hasattr(os, "pread"):  # A forked process shares the file's position.
            return zlib.decompress(os.pread(self._file.fileno(), size, offset))
        self._file.seek(offset)
        return zlib.decompress(self._file.read(size))

    def digest(self) -> bytes:
        """Returns a hash of the rows that does not depend on how they are divided into parts."""
        digest = hashlib.sha256()
        for part in filter(None, map(self.read, range(len(self._parts)))):
            if rows := part.strip()[1:-1]:
                digest.update(rows + b",")
        return digest.digest()

    def __iter__(self) -> Iterator[Cells]:
        return _Reader(self)


class _Reader(Iterator[Cells]):
    """Decodes one part at a time. A generator would end silently after an exception."""

    def __init__(self, spool: Spool) -> None:
        self._spool = spool
        self._next_part = 0
        self._rows: Iterator[Cells] = iter(())

    def __next__(self) -> Cells:
        while (row := next(self._rows, None)) is None:
            try:
                part = self._spool.read(self._next_part)
                if part is None:
                    self._spool, self._next_part = Spool(), 0  # This frees the file.
                    raise StopIteration
                rows = iter(decode_json(part.decode()))
            except (ValueError, zlib.error) as error:
                raise OperationalError(f"part {self._next_part + 1} of a large result is damaged "
                                       f"({error}); run the query again") from None
            self._rows, self._next_part = rows, self._next_part + 1
        return row
