"""Translates an entry of DATABASES into the arguments of lockstep.connect()."""
import re
from typing import Any, Optional

from django.core.exceptions import ImproperlyConfigured

Settings = dict[str, Any]

TLS_OPTIONS = ("tls", "ca_file", "cert_file", "key_file")
CONNECT_OPTIONS = (*TLS_OPTIONS, "timeout", "node_timeout", "read_level", "prefer_first")
SQLITE_OPTIONS = ("init_command", "transaction_mode", "isolation_level")
# These configure Python's sqlite3 module, and may be left over from a file.
IGNORED_OPTIONS = ("cached_statements", "check_same_thread", "uri")
TRANSACTION_MODES = ("DEFERRED", "IMMEDIATE", "EXCLUSIVE")
# The server ignores these, so they are not worth a request for each view.
FILE_PRAGMA = re.compile(r"pragma\s+(busy_timeout|cache_size|journal_mode|journal_size_limit"
                         r"|mmap_size|synchronous|temp_store|wal_autocheckpoint)\b", re.IGNORECASE)


def addresses(settings: Settings) -> list[str]:
    """The entries of HOST. Those without a port get PORT, which may list one port for each."""
    host = settings.get("HOST") or ""
    entries = [entry.strip() for entry in (host.split(",") if isinstance(host, str) else host)]
    entries = [entry for entry in entries if entry]
    ports = [port.strip() for port in str(settings.get("PORT") or "").split(",")]
    if len(ports) == 1:
        ports *= len(entries)
    if entries and len(ports) != len(entries):
        raise ImproperlyConfigured(
            f"PORT in settings.DATABASES lists {len(ports)} ports, but HOST lists {len(entries)}. "
            "Give one port for all hosts, or one for each.")
    return [with_port(entry, port) if port else entry for entry, port in zip(entries, ports)]


def with_port(address: str, port: object) -> str:
    return address if re.search(r":\d+/?$", address) else f"{address.rstrip('/')}:{port}"


def connect_arguments(settings: Settings) -> dict[str, Any]:
    hosts = addresses(settings)
    if not hosts:
        raise ImproperlyConfigured('A Lockstep database needs a HOST in settings.DATABASES, such '
                                   'as "db1:4001,db2:4001,db3:4001".')
    options = settings.get("OPTIONS") or {}
    for name in options:
        if name not in CONNECT_OPTIONS + SQLITE_OPTIONS + IGNORED_OPTIONS:
            raise ImproperlyConfigured(
                f"Lockstep has no option {name!r}. OPTIONS in settings.DATABASES may hold "
                f"{', '.join(CONNECT_OPTIONS + SQLITE_OPTIONS)}.")
    has_user = settings.get("USER") or any("@" in host for host in hosts)
    return {"hosts": ",".join(hosts), "user": settings.get("USER") or None,
            "password": settings.get("PASSWORD") if has_user else None,
            **{name: options[name] for name in CONNECT_OPTIONS if name in options}}


def init_statements(settings: Settings) -> list[str]:
    statements = map(str.strip, (settings["OPTIONS"].get("init_command") or "").split(";"))
    return [each for each in statements if each and not FILE_PRAGMA.match(each)]


def transaction_mode(settings: Settings) -> Optional[str]:
    mode = settings["OPTIONS"].get("transaction_mode")
    if mode is None or _names_read_committed(mode):
        return None
    if str(mode).upper() not in TRANSACTION_MODES:
        raise ImproperlyConfigured(
            f"The option transaction_mode in settings.DATABASES is {mode!r}. "
            f"Use one of {', '.join(TRANSACTION_MODES)}, READ_COMMITTED, or None.")
    return str(mode).upper()


def is_read_committed(settings: Settings) -> bool:
    """Other values of isolation_level have no effect, as with Django's SQLite back end."""
    return any(_names_read_committed(settings["OPTIONS"].get(name))
               for name in ("isolation_level", "transaction_mode"))


def _names_read_committed(value: object) -> bool:
    """Settings for MySQL have "read committed", and those for PostgreSQL an enumeration."""
    return str(getattr(value, "name", value)).upper().replace(" ", "_") == "READ_COMMITTED"
