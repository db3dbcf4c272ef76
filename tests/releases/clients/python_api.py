"""Prints the public interface of the Python package, one fact on a line, for observe_clients.py.

usage: python_api.py python|python-sqlalchemy|python-django PACKAGE_FOLDER NODE

A change that breaks no caller, such as a new optional parameter, only adds lines.
"""
import importlib
import inspect
import re
import sys
from pathlib import Path

LIST, FOLDER, NODE = sys.argv[1:]
sys.path.insert(0, FOLDER)
HOST, PORT = NODE.split(":")
PLAIN = (bool, int, float, str, tuple, type(None))
PROTOCOLS = ("__enter__", "__exit__", "__iter__", "__next__", "__getitem__", "__len__")
TLS_FILES = {"ca_file": "tls/ca.pem", "cert_file": "tls/client.pem", "key_file": "tls/client.key"}


def signature(name, function, skip=0):
    parameters = list(inspect.signature(function).parameters.values())[skip:]
    shape = inspect.Signature(parameters)
    for count in range(len(parameters) + 1):
        try:
            shape.bind(*[None] * count)
            print(f"{name}() works with {count} arguments")
        except TypeError:
            pass
    for number, parameter in enumerate(parameters, 1):
        if parameter.kind is parameter.POSITIONAL_OR_KEYWORD:
            print(f"{name}() argument {number} is {parameter.name}")
        if parameter.kind in (parameter.POSITIONAL_OR_KEYWORD, parameter.KEYWORD_ONLY):
            print(f"{name}() takes {parameter.name}")
            if isinstance(parameter.default, PLAIN):
                print(f"{name}() defaults to {parameter.name}={parameter.default!r}")


def is_ours(thing):
    return str(getattr(thing, "__module__", "")).split(".")[0] == "lockstep"


def members(name, kind):
    for base in kind.__mro__[1:-1]:
        if not base.__name__.startswith("_") and (is_ours(base) or base.__module__ == "builtins"):
            print(f"{name} is a {base.__name__}")
    if issubclass(kind, BaseException):
        names = {key for base in kind.__mro__ if is_ours(base) for key in vars(base)}
    else:
        signature(name, kind)
        names = {key for base in kind.__mro__ if is_ours(base)
                 for key in (*vars(base), *vars(base).get("__annotations__", ()))}
    for key in names:
        if not key.startswith("_") or key in PROTOCOLS:
            print(f"{name}.{key}")
            member = inspect.getattr_static(kind, key, None)
            if inspect.isfunction(member) and member.__name__ == key and key not in PROTOCOLS:
                signature(f"{name}.{key}", member, skip=1)


def module(name, names=None, opaque=()):
    found = importlib.import_module(name)
    for key in names or found.__all__:
        thing = getattr(found, key)
        print(f"{name}.{key}")
        if inspect.isfunction(inspect.unwrap(thing)):
            signature(f"{name}.{key}", thing)
        elif inspect.isclass(thing) and is_ours(thing) and key not in opaque:
            members(f"{name}.{key}", thing)
        elif isinstance(thing, PLAIN) and "version" not in key:
            print(f"{name}.{key} = {thing!r}")


def attempt(what, action):
    """Prints what the action returns, or the class of its exception."""
    try:
        print(f"{what}: {action()}")
    except Exception as error:
        print(f"{what}: raises {type(error).__name__}")


def python():
    import lockstep
    module("lockstep")
    for hosts in (NODE, f"http://{NODE}", f"{NODE},{NODE}", [NODE], f"http://app:secret@{NODE}"):
        attempt(f"connect({hosts!r})",
                lambda: lockstep.connect(hosts).execute("SELECT 1").fetchall())
    connection = lockstep.connect(NODE, isolation_level=None)
    cursor = connection.execute("CREATE TABLE IF NOT EXISTS for_python(id INTEGER PRIMARY KEY)")
    for name, thing in (("Connection", connection), ("Cursor", cursor)):
        for key in getattr(thing, "__dict__", ()):
            if not key.startswith("_"):
                print(f"lockstep.{name}.{key}")
    for sql in ("nonsense", "INSERT INTO for_python VALUES(1), (1)", "SELECT ?"):
        try:
            connection.execute(sql)
        except lockstep.Error as error:
            print(f"{sql}: raises {type(error).__name__} with {error.code}, "
                  f"{error.sqlite_errorname}, {error.sqlite_errorcode}")
    project = Path(FOLDER, "pyproject.toml").read_text()
    for name in re.findall(r'^"?([\w.]+)"? = "lockstep\.sqlalchemy:', project, re.M):
        print(f"entry point {name}")


def sqlalchemy():
    from sqlalchemy import create_engine, text
    module("lockstep.sqlalchemy", opaque=["LockstepDialect"])

    def query(url):
        with create_engine(url).connect() as connection:
            return connection.dialect.name, connection.execute(text("SELECT 1")).scalar()
    options = ["tls=false", "timeout=5", "node_timeout=1.5", "detect_types=1",
               "check_same_thread=false", "isolation_level=IMMEDIATE", "unknown=1"]
    for url in (f"lockstep://{NODE}/", f"sqlite+lockstep://{NODE}",
                f"lockstep://app:secret@{HOST},{HOST}:{PORT}/", f"lockstep://[{NODE},{NODE}]/",
                f"lockstep:///?host={NODE}&host={NODE}",
                *(f"lockstep://{NODE}/?{option}" for option in options)):
        attempt(url, lambda: query(url))
    # The node has no TLS, so these are only parsed.
    for name, value in {"tls": "true", **TLS_FILES}.items():
        attempt(f"option {name}",
                lambda: create_engine(f"lockstep://{NODE}/?{name}={value}") and "accepted")


def django():
    from django import setup
    from django.conf import settings
    from django.db import connections
    options = [("tls", False), ("timeout", 5), ("node_timeout", 1.5),
               ("init_command", "PRAGMA recursive_triggers = ON; PRAGMA journal_mode = WAL"),
               *(("transaction_mode", mode) for mode in ("DEFERRED", "IMMEDIATE", "EXCLUSIVE")),
               ("cached_statements", 5), ("check_same_thread", False), ("isolation_level", None),
               ("uri", True), ("unknown", 1)]
    used = [{"HOST": NODE}, {"HOST": f"{HOST},{HOST}", "PORT": PORT}, {"HOST": [NODE]},
            {"HOST": NODE, "NAME": "ignored", "USER": "app", "PASSWORD": "secret"},
            *({"HOST": NODE, "OPTIONS": {name: value}} for name, value in options)]
    # The node has no TLS, so these are only parsed.
    parsed = [{"HOST": NODE, "OPTIONS": {name: value}}
              for name, value in {"tls": True, **TLS_FILES}.items()]
    databases = {repr(each): {"ENGINE": "lockstep.django", **each} for each in used + parsed}
    settings.configure(DATABASES={"default": {}, **databases})
    setup()
    module("lockstep.django")
    module("lockstep.django.functions", ["zone_argument"])

    def query(connection):
        with connection.cursor() as cursor:
            return connection.vendor, *(cursor.execute(f"PRAGMA {name}").fetchone()[0]
                                        for name in ("foreign_keys", "recursive_triggers"))
    for each in used:
        attempt(each, lambda: query(connections[repr(each)]))
    for each in parsed:
        attempt(each, lambda: connections[repr(each)].get_connection_params() and "accepted")


{"python": python, "python-sqlalchemy": sqlalchemy, "python-django": django}[LIST]()
