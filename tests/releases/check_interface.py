#!/usr/bin/env python3
"""Checks that the programs still offer the public interface of every earlier release.

Each line of RELEASE/surface/*.txt names a flag, route, JSON key, metric, exit code or script that
must still exist. The exit code is 1 if one is missing.
"""
import argparse
import json
import os
import re
import shlex
import sqlite3
import subprocess
import sys
import tempfile
from collections import defaultdict
from pathlib import Path

sys.dont_write_bytecode = True
from support import RELEASES, request, running  # noqa: E402
from harness import ROOT, TIMEOUT, Failure  # noqa: E402

HTTP, RAFT = "127.0.0.1:24990", "127.0.0.1:24991"
PROGRAMS = ["lockstepd", "lockstep", "lockstep-sim", "lockstep-check", "lockstep-bench",
            "lockstep-chaos"]
HELPS = [f"{command} -h" for command in [*PROGRAMS, "lockstepd import", "lockstep certs"]]
VERSIONS = [f"{program} -version" for program in PROGRAMS]
DATABASE = "a SQLite file"
# Method, target and body. The status and the JSON keys of each response are recorded.
REQUESTS = [
    ("POST", "/db/execute?timings&raft_index",
     ["CREATE TABLE t(id INTEGER PRIMARY KEY, v TEXT)", "INSERT INTO t(v) VALUES('a')"]),
    ("POST", "/db/execute?transaction",
     ["INSERT INTO t(v) VALUES('b') RETURNING id", "INSERT INTO nowhere VALUES(1)"]),
    ("POST", "/db/execute?queue&wait", ["INSERT INTO t(v) VALUES('c')"]),
    ("GET", "/db/query?q=SELECT+*+FROM+t&timings", None),
    ("POST", "/db/query?associative&level=strong&raft_index", ["SELECT * FROM t"]),
    ("POST", "/db/query?level=linearizable&qualify_columns&associative", ["SELECT * FROM t"]),
    ("POST", "/db/request?level=none&min_index=1",
     ["SELECT * FROM t", "INSERT INTO t(v) VALUES('d')"]),
    ("GET", "/db/sql?q=SELECT+random()", None), ("POST", "/db/sql", ["SELECT 1"]),
    ("GET", "/db/backup", None), ("GET", "/db/backup?fmt=sql", None), ("GET", "/db/queue", None),
    ("GET", "/db/hash", None), ("GET", "/nodes", None), ("GET", "/nodes?ver=2&nonvoters", None),
    ("GET", "/leader", None), ("POST", "/leader", None), ("GET", "/settings", None),
    ("POST", "/settings", {"foreign_keys": True}), ("DELETE", "/remove", {"id": "stranger"}),
    ("POST", "/snapshot", None), ("POST", "/reap", None), ("GET", "/readyz", None),
    ("GET", "/readyz?noleader", None), ("GET", "/readyz?sync", None), ("GET", "/status", None),
    ("GET", "/debug/vars", None), ("GET", "/metrics", None), ("GET", "/licenses", None),
    ("GET", "/", None), ("OPTIONS", "/db/query", None), ("GET", "/db/execute", None),
    ("POST", "/db/execute", []), ("GET", "/nowhere", None), ("POST", "/db/load", DATABASE),
    ("POST", "/boot", DATABASE),
]
OWN_LISTS = {"/status": "status-keys", "/debug/vars": "debug-vars-keys"}
HISTORY = """{:process 0 :type :invoke :f :write :value 1} {:process 0 :type :ok :f :write :value 1}
{:process 1 :type :invoke :f :read :value nil} {:process 1 :type :ok :f :read :value %d}
"""
# These run in a directory with valid.edn, invalid.edn and long.edn, while a node serves at HTTP.
COMMANDS = [
    *HELPS, *VERSIONS, "lockstepd", "lockstepd -no-such-flag data",
    f"lockstepd probe /readyz {HTTP}", f"lockstepd probe /nowhere {HTTP}", "lockstepd import",
    "lockstepd import no-such-file made", "lockstep --version", "lockstep --no-such-flag",
    f"lockstep -e 'SELECT 1' {HTTP}", f"lockstep -e nonsense {HTTP}", "lockstep-sim",
    "lockstep-sim --list-bugs", "lockstep-sim --seed 1", "lockstep-sim --seed 1 --bug no-such-bug",
    "lockstep-check", "lockstep-check no-such-file", "lockstep-check --json valid.edn",
    "lockstep-check --json invalid.edn", "lockstep-check --steps-max 1 long.edn",
    "lockstep-bench --no-such-flag", f"lockstep-bench --target {HTTP} --requests 5 --json",
    f"lockstep-bench --target {HTTP} --requests 5 --sql nonsense", "lockstep-chaos no-such-command",
]


def keys_of(value, path=""):
    """Returns each leaf of a JSON value as "a.b[].c type"."""
    if path == "network.interfaces":  # The names of interfaces depend on the machine.
        return set().union(*(keys_of(inner, path + ".*") for inner in value.values()))
    if isinstance(value, dict):
        return {key for name, inner in value.items()
                for key in keys_of(inner, f"{path}.{name}".lstrip("."))}
    if isinstance(value, list):
        return {f"{path} array"}.union(
            *(keys_of(inner, path + "[]") for inner in value if isinstance(inner, dict)))
    kinds = {bool: "boolean", str: "string", int: "number", float: "number", type(None): "null"}
    return {f"{path} {kinds[type(value)]}"}


def flags_of(text):
    """Returns the flags that start a line of a help text, and all flags with two dashes."""
    text = re.sub(r"lockstep-sim (--list-bugs|\(.*?\))", "", text)  # named by other programs
    leading = re.findall(r"^  (-[\w-]+)(?:, (-[\w-]+))?", text, re.M)
    return ({flag for pair in leading for flag in pair if flag}
            | set(re.findall(r"(?<![\w-])--[a-z][\w-]*", text)))


def observe_http(node, scratch, lists):
    database = scratch / "load.sqlite"
    sqlite3.connect(database).execute("CREATE TABLE loaded(v)").connection.close()
    for method, target, body in REQUESTS:
        status, response = request(node, method, target,
                                   database.read_bytes() if body is DATABASE else body)
        lists["routes"].add(f"{method} {target} {status}")
        if target == "/metrics":
            lists["metrics"] = set(re.findall(r"^# TYPE (\S+ \S+)", response, re.M))
        elif isinstance(response, dict) and target in OWN_LISTS:
            lists[OWN_LISTS[target]] = keys_of(response)
        elif isinstance(response, dict):
            lists["answer-keys"] |= {f"{method} {target} {key}" for key in keys_of(response)}


def observe_commands(binaries, scratch, lists):
    (scratch / "valid.edn").write_text(f"[{HISTORY % 1}]")
    (scratch / "invalid.edn").write_text(f"[{HISTORY % 2}]")
    (scratch / "long.edn").write_text(f"[{HISTORY % 1 * 5000}]")
    for command in COMMANDS:
        program, *arguments = shlex.split(command)
        done = subprocess.run([binaries / program, *arguments], cwd=scratch, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, timeout=5 * TIMEOUT)
        lists["exit-codes"].add(f"{done.returncode} {command}")
        if command in HELPS:
            name = command.removesuffix(" -h").replace(" ", "-")
            lists[f"flags-{name}"] = flags_of(done.stdout + done.stderr)
        elif command in VERSIONS:
            if not re.match(rf"{program} \d+\.\d+\.\d+\S* .*commit \w+", done.stdout):
                raise Failure(f"{command} prints no version and commit: {done.stdout!r}")
        elif "--json" in arguments and done.stdout.startswith("{"):
            lists["answer-keys"] |= {f"{command} {key}" for key in keys_of(json.loads(done.stdout))}


def observe(binaries):
    """Returns the interface of the programs in `binaries`: a set of lines for each list name."""
    lists = defaultdict(set)
    lists["scripts"] = {f"ci/{path.name}" for path in (ROOT / "ci").iterdir()
                        if path.is_file() and os.access(path, os.X_OK)}
    flags = ["-node-id", "1", "-http-addr", HTTP, "-raft-addr", RAFT, "-raft-snap-int", "1h"]
    with tempfile.TemporaryDirectory(prefix="lockstep-interface.") as scratch:
        with running(binaries, Path(scratch), {"node": flags}) as (node,):
            observe_http(node, Path(scratch), lists)
            observe_commands(binaries, Path(scratch), lists)
            lists["exit-codes"].add(f"{node.stop()} lockstepd, on SIGTERM")
    return lists


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=ROOT / "build/release/bin")
    parser.add_argument("--releases", type=Path, default=RELEASES)
    options = parser.parse_args()
    wanted = [(path, line) for path in sorted(options.releases.glob("*/surface/*.txt"))
              for line in path.read_text().splitlines()]
    if not wanted:
        parser.error(f"{options.releases} holds no list of an interface")
    try:
        found = observe(options.bin.resolve())
    except Failure as failure:
        print(f"FAILED: {failure}")
        return 1
    missing = [(path, line) for path, line in wanted if line not in found[path.stem]]
    for path, line in missing:
        print(f"MISSING {path.relative_to(options.releases)}: {line}")
    print(f"{len(wanted) - len(missing)} of {len(wanted)} items of the interface still exist")
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main())
