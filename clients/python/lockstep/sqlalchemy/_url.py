"""Turns a SQLAlchemy URL into the arguments of lockstep.connect() and the dialect's options."""
from __future__ import annotations

import ipaddress
from collections.abc import Callable
from typing import Any, NamedTuple

from sqlalchemy.exc import ArgumentError
from sqlalchemy.util import asbool

from .._session import READ_LEVELS
from ._connection import ListenedConnection

LEVELS = ("AUTOCOMMIT", "READ COMMITTED", "READ UNCOMMITTED", "SERIALIZABLE")
_BEGIN_MODES = ("", "DEFERRED", "IMMEDIATE", "EXCLUSIVE")


class Options(NamedTuple):
    connect_arguments: dict[str, Any]
    level: str | None
    foreign_keys: bool | None


def _isolation_level(text: str) -> str:
    """The option takes SQLAlchemy's levels, and also those of the sqlite3 module."""
    level = text.upper().replace("_", " ")
    if level not in LEVELS + _BEGIN_MODES:
        raise ValueError(text)
    return level


def _read_level(text: str) -> str:
    if text not in READ_LEVELS:
        raise ValueError(text)
    return text


_OPTIONS: dict[str, Callable[[str], object]] = {
    "tls": asbool, "ca_file": str, "cert_file": str, "key_file": str, "timeout": float,
    "node_timeout": float, "isolation_level": _isolation_level, "foreign_keys": asbool,
    "detect_types": int, "check_same_thread": asbool, "read_level": _read_level,
    "prefer_first": asbool}


def _with_port(host: str, port: int | None) -> str:
    try:
        host = f"[{ipaddress.IPv6Address(host)}]"
    except ValueError:
        pass
    has_port = ":" in host.rpartition("]")[2]
    return host if has_port or port is None else f"{host}:{port}"


def parse_url(url: Any) -> Options:
    """SQLAlchemy parses only one port, so nodes with different ports are in `host` or brackets."""
    if url.database:
        raise ArgumentError(f"the URL names the database {url.database!r}, but a cluster has only "
                            "one; write it as lockstep://db1,db2,db3:4001/")
    query = dict(url.normalized_query)
    hosts = [_with_port(host.strip(), url.port)
             for hosts in (url.host or "", *query.pop("host", ()))
             for host in hosts.split(",") if host.strip()]
    if not hosts:
        raise ArgumentError("the URL has no host; write it as lockstep://db1,db2,db3:4001/")
    arguments: dict[str, Any] = {"hosts": hosts, "user": url.username, "check_same_thread": False,
                                 "password": url.password and str(url.password),
                                 "factory": ListenedConnection}
    for name, values in query.items():
        if name not in _OPTIONS:
            raise ArgumentError(f"the URL has the unknown option {name!r}; the options are host, "
                                f"{', '.join(_OPTIONS)}")
        try:
            arguments[name] = _OPTIONS[name](values[-1])
        except ValueError:
            raise ArgumentError(
                f"the URL's option {name} has the invalid value {values[-1]!r}") from None
    is_level = arguments.get("isolation_level") in LEVELS
    level = arguments.pop("isolation_level") if is_level else None
    foreign_keys = arguments.pop("foreign_keys", None)
    return Options(arguments, level, foreign_keys)
