"""Passes time zones to the server's SQL functions.

The server has Django's SQL functions under their own names, so queries need no translation. It has
no time zone database, however. This module replaces a zone's name with its rules, taken from the
data that Django itself uses. The format is described in docs/reference/sql-functions.md.
"""

from __future__ import annotations

import functools
import importlib.resources
import os
import re
import string
import struct
import zoneinfo
from datetime import datetime, timedelta, timezone
from typing import Any, NamedTuple

import django
from django.conf import settings

_SECOND = timedelta(seconds=1)
_DAY_SECONDS = 86400
_YEAR_ONE = datetime(1, 1, 1)
_UNIX_EPOCH = (datetime(1970, 1, 1) - _YEAR_ONE) // _SECOND
# The Gregorian calendar, with its weekdays, repeats after 400 years.
_CALENDAR_CYCLE = 146097 * _DAY_SECONDS
_TZIF_HEADER = struct.Struct(">4sc15x6L")
_TZIF_TYPE = struct.Struct(">l?B")


class _Zone(NamedTuple):
    """Offsets are seconds east of UTC, and times are seconds since the year 1."""

    first_offset: int
    changes: list[tuple[int, int]]  # The time of each change, and the new offset.
    yearly_rule: str = ""  # A POSIX TZ string that holds after the last change.


def _read_tzif(name: str) -> bytes:
    """Returns the file that zoneinfo reads for this zone."""
    for folder in zoneinfo.TZPATH:
        path = os.path.join(folder, name)
        if os.path.isfile(path):
            with open(path, "rb") as file:
                return file.read()
    return importlib.resources.files("tzdata").joinpath(f"zoneinfo/{name}").read_bytes()


def _parse_tzif(data: bytes) -> _Zone:
    """Parses a file of RFC 8536. From version 2 on, it has a second block with 64-bit times."""
    end = 0
    for time_format in "lq":
        _, version, *counts = _TZIF_HEADER.unpack_from(data, end)
        ut_flags, std_flags, leaps, changes, types, letters = counts
        time_bytes = struct.calcsize(">" + time_format)
        start = end + _TZIF_HEADER.size
        times = struct.unpack_from(f">{changes}{time_format}", data, start)
        start += changes * time_bytes
        indexes = data[start:start + changes]
        start += changes
        end = start + types * _TZIF_TYPE.size
        kinds = list(_TZIF_TYPE.iter_unpack(data[start:end]))
        end += letters + leaps * (time_bytes + 4) + std_flags + ut_flags
        if version == b"\0":
            break
    first_offset = next((offset for offset, is_summer, _ in kinds if not is_summer), kinds[0][0])
    history = [(time + _UNIX_EPOCH, kinds[index][0]) for time, index in zip(times, indexes)]
    return _Zone(first_offset, history, data[end:].strip().decode("ascii"))


def _from_zoneinfo(name: str) -> _Zone:
    tzinfo = zoneinfo.ZoneInfo(name)  # This also rejects a name that leads out of the folders.
    zone = _parse_tzif(_read_tzif(name))

    def yearly_offset(time: int) -> int:
        moment = (_YEAR_ONE + (time + _CALENDAR_CYCLE) * _SECOND).replace(tzinfo=timezone.utc)
        return (moment.astimezone(tzinfo).utcoffset() or timedelta()) // _SECOND

    # Many files spell out the yearly rule until 2037. Drop the changes that it reproduces.
    while "," in zone.yearly_rule and len(zone.changes) > 1:
        (start, offset), (end, _) = zone.changes[-2:]
        has_offset = [yearly_offset(time) == offset for time in (start - 1, start, end - 1, end)]
        if end - start > 365 * _DAY_SECONDS or has_offset != [False, True, True, False]:
            break
        zone.changes.pop()
    return zone


def _from_pytz(name: str) -> _Zone:
    """Unlike zoneinfo, pytz rounds offsets to minutes and has no yearly rule."""
    tzinfo = importlib.import_module("pytz").timezone(name)
    if not hasattr(tzinfo, "_utc_transition_times"):
        return _Zone(tzinfo.utcoffset(None) // _SECOND, [])
    changes = [
        ((time - _YEAR_ONE) // _SECOND, info[0] // _SECOND)
        for time, info in zip(tzinfo._utc_transition_times, tzinfo._transition_info)
    ]
    return _Zone(changes[0][1], changes[1:])


def _base36(number: int) -> str:
    higher, digit = divmod(number, 36)
    return (_base36(higher) if higher else "") + (string.digits + string.ascii_lowercase)[digit]


@functools.lru_cache(maxsize=1024)
def zone_argument(name: str, use_pytz: bool = False) -> str:
    """Returns the argument that stands for this zone in the server's functions.

    That is the name itself for UTC, for an offset such as "UTC+05:30", and for an unknown zone,
    which the server reports.
    """
    if name == "UTC":
        return name
    try:
        zone = _from_pytz(name) if use_pytz else _from_zoneinfo(name)
    except (KeyError, ValueError, IsADirectoryError):
        return name
    offsets = [zone.first_offset]
    changes = []
    previous = 0
    for time, offset in zone.changes:
        if offset not in offsets:
            offsets.append(offset)
        time = max(time, 0)  # Some files begin with a change long before the year 1.
        changes.append(_base36(time - previous) + string.ascii_uppercase[offsets.index(offset)])
        previous = time
    label = re.sub(r"[^\w/+-]", "_", name)
    return ";".join([label, ",".join(map(str, offsets)), "".join(changes), zone.yearly_rule])


def _uses_pytz() -> bool:
    if django.VERSION < (4, 0):
        return True
    return bool(django.VERSION < (5, 0) and settings.USE_DEPRECATED_PYTZ)


def _sql_literal(text: str | None) -> str:
    return "NULL" if text is None else "'" + text.replace("'", "''").replace("%", "%%") + "'"


class FunctionOperations:
    """A mixin that goes before the DatabaseOperations of Django's SQLite back end."""

    connection: Any

    def _convert_tznames_to_sql(self, tzname: str | None) -> tuple[str | None, ...]:
        """Returns the zone of the result and that of the stored values.

        Django passes them as parameters from version 4.1 on, and as SQL before.
        """
        zones: tuple[str | None, ...] = (None, None)
        if tzname and settings.USE_TZ:
            zones = names = (tzname, self.connection.timezone_name)
            # The server converts nothing between equal names, and so needs no rules.
            if names[0] != names[1]:
                zones = tuple(zone_argument(name, _uses_pytz()) for name in names)
        return zones if django.VERSION >= (4, 1) else tuple(map(_sql_literal, zones))
