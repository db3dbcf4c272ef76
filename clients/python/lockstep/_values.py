"""Converts between Python's values and the protocol's, with adapters and converters."""
from __future__ import annotations

import binascii
import datetime
import math
import re
from collections.abc import Callable, Mapping
from json.encoder import encode_basestring  # type: ignore[attr-defined]
from typing import Any

from ._errors import OperationalError, ProgrammingError
from ._sql import Kind, Sql

PARSE_DECLTYPES = 1
PARSE_COLNAMES = 2

Converter = Callable[[bytes], Any]

_COLUMN_TYPE = re.compile(r"\[([^\[\]]*)\]")
_NULL = '{"type":"null"}'


class PrepareProtocol:
    """The argument of an object's `__conform__` method, as in the sqlite3 module."""


adapters: dict[tuple[type, type], Callable[[Any], Any]] = {
    (datetime.date, PrepareProtocol): datetime.date.isoformat,
    (datetime.datetime, PrepareProtocol): lambda value: value.isoformat(" ")}


def _parse_timestamp(text: bytes) -> datetime.datetime:
    whole, _, fraction = text.decode().partition(".")
    microseconds = int(fraction[:6].ljust(6, "0"))
    return datetime.datetime.fromisoformat(whole).replace(microsecond=microseconds)


converters: dict[str, Converter] = {
    "DATE": lambda text: datetime.date.fromisoformat(text.decode()),
    "TIMESTAMP": _parse_timestamp}


def register_adapter(kind: type, adapter: Callable[[Any], Any], /) -> None:
    """Makes `adapter` turn parameters of exactly this type into values that SQLite can store."""
    adapters[kind, PrepareProtocol] = adapter


def register_converter(name: str, converter: Converter, /) -> None:
    """Makes `converter` turn the bytes of a column of this type into an object."""
    converters[name.upper()] = converter


def find_converter(name: str, declared: str | None, detect_types: int) -> Converter | None:
    if detect_types & PARSE_COLNAMES and (bracketed := _COLUMN_TYPE.search(name)):
        found = converters.get(bracketed[1].upper())
        if found:
            return found
    if detect_types & PARSE_DECLTYPES and declared:
        return converters.get(declared.partition(" ")[0].partition("(")[0].upper())
    return None


def _encode(value: Any, position: object) -> str:
    kind = type(value)
    if (adapter := adapters.get((kind, PrepareProtocol))) is not None:
        value = adapter(value)
    elif kind is not str and kind is not int and hasattr(value, "__conform__"):
        adapted = value.__conform__(PrepareProtocol)
        value = value if adapted is None else adapted
    if isinstance(value, str):
        return f'{{"type":"text","value":{encode_basestring(value)}}}'
    if isinstance(value, int):
        if not -0x8000_0000_0000_0000 <= value <= 0x7FFF_FFFF_FFFF_FFFF:
            raise OverflowError("Python int too large to convert to SQLite INTEGER")
        return f'{{"type":"integer","value":"{int.__repr__(value)}"}}'
    if value is None:
        return _NULL
    if isinstance(value, float):
        if math.isnan(value):
            return _NULL
        return f'{{"type":"float","value":{float.__repr__(value).replace("inf", "1e999")}}}'
    try:
        content = memoryview(value).tobytes()
    except TypeError:
        # freezegun registers adapters for its subclasses of date and datetime only with sqlite3.
        if type(value).__module__ == "freezegun.api" and isinstance(value, datetime.date):
            return _encode(str(value), position)
        raise ProgrammingError(f"Error binding parameter {position}: "
                               f"type '{type(value).__name__}' is not supported") from None
    return f'{{"type":"blob","base64":"{binascii.b2a_base64(content, newline=False).decode()}"}}'


def _encode_named(placeholder: str, parameters: Mapping[str, Any]) -> str:
    if placeholder == "?":
        raise ProgrammingError("the placeholder ? has no name, but the parameters are a mapping")
    try:
        value = parameters[placeholder[1:]]
    except LookupError:
        raise ProgrammingError(
            f"You did not supply a value for binding parameter {placeholder}.") from None
    return f'{{"name":{encode_basestring(placeholder)},"value":{_encode(value, placeholder)}}}'


def bind(sql: Sql, parameters: Any = ()) -> bytes:
    """Returns the JSON of a statement with its arguments."""
    if not isinstance(parameters, (tuple, list)):
        if isinstance(parameters, Mapping):
            named = ",".join([_encode_named(each, parameters) for each in sql.parameters])
            return b'%b,"named_args":[%b]}' % (sql.json, named.encode())
        if not hasattr(parameters, "__getitem__") or not hasattr(parameters, "__len__"):
            raise ProgrammingError(
                f"parameters must be a sequence or a mapping, not {type(parameters).__name__}")
        parameters = [parameters[index] for index in range(len(parameters))]
    if not parameters:
        return sql.json + b"}"
    if sql.kind is not Kind.READ and sql.kind is not Kind.WRITE:
        # The server would refuse it too, but such a statement may be sent only with a later one.
        raise ProgrammingError(f"Incorrect number of bindings supplied. {sql.word.upper()} takes "
                               f"no parameters, and there are {len(parameters)} supplied.")
    values = ",".join([_encode(value, position) for position, value in enumerate(parameters, 1)])
    return b'%b,"args":[%b]}' % (sql.json, values.encode())


def _decode_base64(cell: dict[str, Any]) -> bytes:
    return binascii.a2b_base64(cell["base64"] + "==")


def decode_row(cells: list[dict[str, Any]]) -> tuple[Any, ...]:
    """Raises UnicodeDecodeError for text that is not UTF-8, which comes with its bytes."""
    return tuple([int(cell["value"]) if cell["type"] == "integer"
                  else cell.get("value") if "base64" not in cell
                  else _decode_base64(cell) if cell["type"] == "blob"
                  else _decode_base64(cell).decode() for cell in cells])


def convert_cell(cell: dict[str, Any], column: str, converter: Converter | None,
                 text_factory: Callable[[bytes], Any]) -> Any:
    """Returns the value that the sqlite3 module gives the application."""
    kind = cell["type"]
    value = (_decode_base64(cell) if "base64" in cell
             else int(cell["value"]) if kind == "integer" else cell.get("value"))
    if converter:
        content = b"" if value is None else _as_bytes(value)
        return converter(content) if content else None
    if kind != "text":
        return value
    if text_factory is not str:
        return text_factory(_as_bytes(value))
    if isinstance(value, str):
        return value
    content = _as_bytes(value)
    try:
        return content.decode()
    except UnicodeDecodeError:
        message = b"Could not decode to UTF-8 column '%b' with text '%b'" % (
            column.encode(), content.partition(b"\0")[0])
        raise OperationalError(message[:198].decode("ascii", "replace")) from None


def _as_bytes(value: Any) -> bytes:
    """Returns what SQLite's cast to BLOB gives, which is the input of a converter."""
    if isinstance(value, bytes):
        return value
    if not isinstance(value, float):
        return str(value).encode()
    if math.isinf(value):
        return b"Inf" if value > 0 else b"-Inf"
    digits, separator, exponent = f"{value + 0.0:.15g}".partition("e")
    return f"{digits}{'' if '.' in digits else '.0'}{separator}{exponent}".encode()
