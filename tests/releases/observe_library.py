"""Lists the exports, variables, options and result codes of the SQLite library and `lockstep run`.

In the lists, NODE and TLS_NODE stand for addresses, $HERE for the working directory, $LIBRARY for
the library's folder, and GUEST for clients/library_guest.py.
"""
import json
import os
import re
import shlex
import subprocess
import sys

from support import RELEASES, run_program
from harness import PASSWORD, TIMEOUT, Node, node_environment

# The library exports what its SQLite does, and the lists were recorded with this one or a later.
LISTED_SQLITE = (3, 53, 4)
RUN = "lockstep run --database app.db=NODE"
TWO_LOCALS = f"{RUN} --local a.db --local '*.cache'"
COUNT = "SELECT count(*) FROM for_c"
CREATE = "'CREATE TABLE t(v)'"
CERTIFICATES = ("ca_file=library-tls/ca.pem&cert_file=library-tls/client.pem"
                "&key_file=library-tls/client.key")
# The node refuses to start if it does not know one of rqlite's permissions.
USERS = [{"username": "all", "password": PASSWORD,
          "perms": ["all", "promote", "demote", "cdc-hwm-update"]}]
TLS_FLAGS = ["-auth", "users.json", "-http-cert", "library-tls/node.pem", "-http-key",
             "library-tls/node.key", "-http-ca-cert", "library-tls/ca.pem", "-http-verify-client"]
OPTIONS = ["fk", "fk=on", "_fk=1", "foreign_keys=true", "foreign_keys=off", "tls=off",
           "timeout=20s&node_timeout=9500ms", "prefer_first=on", "unknown=1"]


def guest(addresses, *steps, path="app.db"):
    return f"lockstep run --database app.db{addresses} -- GUEST {path} {shlex.join(steps)}"


def commands():
    """Yields each command line with its variables. The first creates the table for the others."""
    for line in [
        guest("=NODE", "CREATE TABLE for_c(id INTEGER PRIMARY KEY, v NOT NULL)",
              "INSERT INTO for_c VALUES(5, 1.0) RETURNING *", "changes", "last_insert_rowid"),
        guest("=NODE", "nonsense", "INSERT INTO for_c VALUES(5, 1)",
              "INSERT INTO for_c VALUES(6, NULL)"),
        guest("=NODE", "BEGIN", "SELECT v FROM for_c", "other-writer", "UPDATE for_c SET v = 2",
              "get_autocommit", COUNT, "COMMIT", "ROLLBACK", "SELECT v FROM for_c"),
        guest("=NODE", "CREATE TEMP TABLE mine AS SELECT 1", "SELECT * FROM mine",
              "SELECT name FROM sqlite_master WHERE name LIKE 'sqlite%'"),
        *(guest("=NODE", COUNT, "DELETE FROM for_c WHERE 0", path=path) for path in [
            "$HERE/app.db", "file:app.db", "file:app.db?mode=ro", "file:app.db?immutable=1",
            ":memory:", "other.db"]),
        *(guest(f"={addresses}", COUNT, "PRAGMA foreign_keys") for addresses in [
            "NODE,NODE", "http://NODE", "lockstep://NODE", *(f"NODE?{each}" for each in OPTIONS)]),
        guest("=NODE?ignore_authorizer=on", "authorizer", COUNT),
        guest("=NODE?server_functions=upper,lower", "own-lower", "SELECT lower(char(65))"),
        "lockstep run", RUN, f"{RUN} -- sh -c 'exit 7'", f"{RUN} -- no-such-program",
        f"{RUN} -- ./users.json", "lockstep run --database=app.db=NODE true",
        "lockstep run --database users.json=NODE -- true",
        f"{TWO_LOCALS} -- GUEST b.cache {CREATE}",
        f"{TWO_LOCALS} -- printenv LD_LIBRARY_PATH LOCKSTEP_DATABASES LOCKSTEP_LOCAL",
    ]:
        yield line, {}
    for addresses, password in [
            (f"TLS_NODE?user=all&tls=on&{CERTIFICATES}", PASSWORD),
            (f"https://all@TLS_NODE?{CERTIFICATES}", PASSWORD),
            (f"TLS_NODE?user=all&{CERTIFICATES}", "wrong"),
            (f"TLS_NODE?user=all&{CERTIFICATES}", ""), ("TLS_NODE?user=all&tls=on", PASSWORD)]:
        yield guest(f"={addresses}", "SELECT 1"), {"LOCKSTEP_PASSWORD": password}
    for addresses in "", "=?fk=on":
        yield guest(addresses, COUNT, "PRAGMA foreign_keys"), {"LOCKSTEP_URLS": "http://NODE"}
    loaded, first, second = ({"LD_LIBRARY_PATH": "$LIBRARY"}, "$HERE/app.db=NODE",
                             "$HERE/second.db=TLS_NODE")
    for databases in first, f"{second};{first}", f"{second}\n{first}", "":
        yield f"GUEST app.db '{COUNT}'", loaded | {"LOCKSTEP_DATABASES": databases}
    yield f"GUEST c.cache {CREATE}", loaded | {"LOCKSTEP_DATABASES": first,
                                               "LOCKSTEP_LOCAL": "$HERE/a.db;*.cache"}
    yield f"GUEST plain.db {CREATE}", loaded


def outcome(binaries, folder, names, line, variables):
    """`names` has the real value of each placeholder."""
    def real(text):
        return re.sub("|".join(map(re.escape, names)), lambda name: names[name[0]], text)

    programs = {"lockstep": [binaries / "lockstep"],
                "GUEST": [sys.executable, "-S", RELEASES / "clients/library_guest.py"]}
    environment = node_environment(folder)
    environment.pop("LD_LIBRARY_PATH", None)
    done = subprocess.run(
        [part for word in shlex.split(line) for part in programs.get(word, [real(word)])],
        cwd=folder, env=environment | {name: real(value) for name, value in variables.items()},
        stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT)
    printed = " ".join(done.stdout.split())
    for name, value in names.items():
        printed = printed.replace(value, name)
    settings = "".join(f"{name}={value!r} " for name, value in variables.items())
    return f"{settings}{line}: exits with {done.returncode}" + (printed and f", prints {printed}")


def older_sqlite(binaries):
    """Returns the lists that these programs cannot have in full, each with the reason."""
    text = subprocess.check_output([binaries / "lockstepd", "-version"], text=True)
    version = re.search(r"sqlite(\d+(?:\.\d+)+)", text)[1]
    if tuple(map(int, version.split("."))) >= LISTED_SQLITE:
        return {}
    return {"library-symbols": f"SQLite {version} lacks the newest functions"}


def observe_library(node, scratch, lists):
    binaries, folder = node.binaries, scratch.resolve() / "library"
    library = binaries.parent / "lib/lockstep"
    symbols = subprocess.check_output(
        ["nm", "--dynamic", "--defined-only", library / "libsqlite3.so.0"], text=True)
    lists["library-symbols"] = set(re.findall(r" (sqlite3\w+)$", symbols, re.M))
    folder.mkdir()
    (folder / "users.json").write_text(json.dumps(USERS))
    run_program(binaries, folder, "lockstep", "certs", "library-tls", "127.0.0.1")
    secured = Node(folder / "secured", *TLS_FLAGS, binaries=binaries)
    names = {"$LIBRARY": str(library), "$HERE": str(folder), "TLS_NODE": secured.http,
             "NODE": node.http}
    try:
        secured.start()  # The library waits until this node is ready.
        lists["library"] = {outcome(binaries, folder, names, *each) for each in commands()}
    finally:
        secured.kill()
    if (folder / "app.db").is_dir():
        lists["library"].add(f"the path is a folder with {' '.join(os.listdir(folder / 'app.db'))}")
