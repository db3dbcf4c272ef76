"""Prints the public interface of the Python package, one fact on a line, for observe_clients.py.

usage: python_api.py LIST PACKAGE_FOLDER NODE
LIST is a key of LISTS.

A change that breaks no caller, such as a new optional parameter, only adds lines.
"""
import asyncio
import importlib
import inspect
import os
import re
import subprocess
import sys
from pathlib import Path

LIST, FOLDER, NODE = sys.argv[1:]
sys.path.insert(0, FOLDER)
HOST, PORT = NODE.split(":")
PLAIN = (bool, int, float, str, tuple, type(None))
PROTOCOLS = ("__enter__", "__exit__", "__iter__", "__next__", "__getitem__", "__len__",
             "__aenter__", "__aexit__", "__aiter__")
TLS_FILES = {"ca_file": "tls/ca.pem", "cert_file": "tls/client.pem", "key_file": "tls/client.key"}
PROJECT = Path(FOLDER, "pyproject.toml").read_text()
PLUGIN_TESTS = """import lockstep, pytest
def foreign_keys(node):
    return lockstep.connect(node.address).execute("PRAGMA foreign_keys").fetchone()[0]
def test_the_fixture_lockstep_node_has_address_and_url(lockstep_node):
    assert lockstep_node.url == f"http://{lockstep_node.address}"
    assert foreign_keys(lockstep_node) == 0
@pytest.mark.lockstep_flags("-fk")
def test_the_marker_lockstep_flags_gives_it_flags(lockstep_node):
    assert foreign_keys(lockstep_node) == 1
"""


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
        elif base.__module__ == "sqlite3":
            print(f"{name} is a sqlite3.{base.__name__}")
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


def entry_points(group):
    section = PROJECT.partition(group)[2].partition("\n[")[0]
    for name in re.findall(r'^"?([\w.]+)"? = ', section, re.M):
        print(f"entry point {name}")


def python():
    import lockstep
    module("lockstep")
    for hosts in (NODE, f"http://{NODE}", f"{NODE},{NODE}", [NODE], f"http://app:secret@{NODE}"):
        attempt(f"connect({hosts!r})",
                lambda: lockstep.connect(hosts).execute("SELECT 1").fetchall())
    for level in "session", "linearizable", "nonsense":
        attempt(f"read_level={level}",
                lambda: lockstep.connect(NODE, read_level=level).execute("SELECT 1").fetchall())
    attempt("prefer_first=True",
            lambda: lockstep.connect(NODE, prefer_first=True).execute("SELECT 1").fetchall())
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
    entry_points('"sqlalchemy.dialects"]')


def aio():
    import lockstep.aio
    # The constructors of these two are not public.
    module("lockstep.aio", opaque=["Connection", "Cursor"])
    for kind in lockstep.aio.Connection, lockstep.aio.Cursor:
        for key in dir(kind):
            name, member = f"lockstep.aio.{kind.__name__}.{key}", inspect.getattr_static(kind, key)
            if not key.startswith("_") or key in PROTOCOLS:
                print(f"{name} is a coroutine" if inspect.iscoroutinefunction(member) else name)
                if inspect.isfunction(member) and key not in PROTOCOLS:
                    signature(name, member, skip=1)

    async def query(connection):
        cursor = await connection.execute("SELECT 1")
        for key in vars(cursor):
            if not key.startswith("_"):
                print(f"lockstep.aio.Cursor.{key}")
        return [row async for row in cursor]

    async def transaction():
        connection = await lockstep.aio.connect(NODE, read_level="session", timeout=5)
        try:
            return await lockstep.aio.run_transaction(connection, query)
        finally:
            await connection.close()
    attempt("a transaction", lambda: asyncio.run(transaction()))


def pytest():
    entry_points("pytest11]")
    print("distribution", re.search(r'^name = "(.*)"', PROJECT, re.M)[1])
    Path("test_plugin.py").write_text(PLUGIN_TESTS)
    done = subprocess.run(
        [sys.executable, "-B", "-m", "pytest", "-v", "--strict-markers", "-p",
         "lockstep.pytest_plugin", "test_plugin.py"], stdout=subprocess.PIPE, text=True,
        env=os.environ | {"PYTHONPATH": FOLDER, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"})
    for name in re.findall(r"::(test_\w+) PASSED", done.stdout):
        print(f"{name} passes")


def sqlalchemy():
    from sqlalchemy import create_engine, text
    module("lockstep.sqlalchemy", opaque=["LockstepDialect"])

    def query(url):
        with create_engine(url).connect() as connection:
            return connection.dialect.name, connection.execute(text("SELECT 1")).scalar()
    options = ["tls=false", "timeout=5", "node_timeout=1.5", "detect_types=1",
               "check_same_thread=false", "isolation_level=IMMEDIATE", "isolation_level=EXCLUSIVE",
               "isolation_level=READ_COMMITTED", "foreign_keys=on", "foreign_keys=off",
               "read_level=session", "prefer_first=on", "unknown=1"]
    for url in (f"lockstep://{NODE}/", f"sqlite+lockstep://{NODE}",
                f"lockstep://app:secret@{HOST},{HOST}:{PORT}/", f"lockstep://[{NODE},{NODE}]/",
                f"lockstep:///?host={NODE}&host={NODE}",
                *(f"lockstep://{NODE}/?{option}" for option in options)):
        attempt(url, lambda: query(url))
    # The node has no TLS, so these are only parsed.
    for name, value in {"tls": "true", **TLS_FILES}.items():
        attempt(f"option {name}",
                lambda: create_engine(f"lockstep://{NODE}/?{name}={value}") and "accepted")


def sqlalchemy_aio():
    from sqlalchemy import text
    from sqlalchemy.ext.asyncio import create_async_engine
    module("lockstep.sqlalchemy.aio", opaque=["AsyncLockstepDialect"])
    entry_points('"sqlalchemy.dialects"]')

    async def query(url):
        engine = create_async_engine(url)
        try:
            async with engine.connect() as connection:
                return connection.dialect.name, await connection.scalar(text("SELECT 1"))
        finally:
            await engine.dispose()
    for url in (f"lockstep://{NODE}/", f"lockstep+aio://{NODE}/",
                f"lockstep+aio://{NODE}/?read_level=session&isolation_level=READ_COMMITTED"):
        attempt(url, lambda: asyncio.run(query(url)))


def django():
    from django import setup
    from django.conf import settings
    from django.db import connections
    options = [("tls", False), ("timeout", 5), ("node_timeout", 1.5),
               ("init_command", "PRAGMA recursive_triggers = ON; PRAGMA journal_mode = WAL"),
               *(("transaction_mode", mode) for mode in ("DEFERRED", "IMMEDIATE", "EXCLUSIVE")),
               ("cached_statements", 5), ("check_same_thread", False), ("isolation_level", None),
               ("uri", True), ("read_level", "session"), ("prefer_first", True), ("unknown", 1)]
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
    module("lockstep.django.middleware", ["read_position_middleware"])

    def query(connection):
        with connection.cursor() as cursor:
            return connection.vendor, *(cursor.execute(f"PRAGMA {name}").fetchone()[0]
                                        for name in ("foreign_keys", "recursive_triggers"))
    for each in used:
        attempt(each, lambda: query(connections[repr(each)]))

    def cookies():
        from django.http import HttpRequest, HttpResponse
        from lockstep.django.middleware import read_position_middleware
        session = connections[repr({"HOST": NODE, "OPTIONS": {"read_level": "session"}})]
        view = read_position_middleware(lambda request: HttpResponse(query(session)))
        return list(view(HttpRequest()).cookies)
    attempt("the middleware's cookies", cookies)
    for each in parsed:
        attempt(each, lambda: connections[repr(each)].get_connection_params() and "accepted")


LISTS = {"python": python, "python-aio": aio, "python-pytest": pytest,
         "python-sqlalchemy": sqlalchemy, "python-sqlalchemy-aio": sqlalchemy_aio,
         "python-django": django}
LISTS[LIST]()
