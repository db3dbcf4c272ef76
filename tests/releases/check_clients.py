#!/usr/bin/env python3
"""Checks that programs written for the clients of earlier releases still behave the same.

RELEASE/clients/ holds the programs: NAME.py, NAME.ts, or a Go module in the folder NAME. Each gets
the address of an empty node, and must print NAME.expected, as it did with the release's own client.
The folder also holds the release's table of scenarios. Those that today's table has too are left
to scenarios_test, and the others are run here. An expectation that was wrong is replaced as
corrections.toml says. The exit code is 1 if anything differs.
"""
import argparse
import difflib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True
from corrections import corrected  # noqa: E402
from observe_clients import python_with  # noqa: E402
from support import RELEASES  # noqa: E402
from harness import BIN, ROOT, TIMEOUT, Failure, Node  # noqa: E402
from requirements import go_problem, report_skip  # noqa: E402
from verdicts import WrongData  # noqa: E402

SCENARIOS, TABLE = ROOT / "tests/e2e/clients/scenarios", "scenarios.toml"
sys.path.append(str(SCENARIOS))
from adapters import PACKAGE, TSCONFIG  # noqa: E402
from table import CLIENTS, REFERENCE, read_table  # noqa: E402

# The C++ client is a part of our own programs, and has no public interface. check_programs.py
# runs the SQLite library, with the release's own adapter.
RELEASED_CLIENTS = [client for client in CLIENTS if client not in ("cpp", "library")]
PYTHON_MODULES = "sqlalchemy, alembic, greenlet, django"


def run(*command, cwd=None, **variables):
    try:
        done = subprocess.run(command, cwd=cwd, env=os.environ | variables, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, timeout=4 * TIMEOUT)
    except subprocess.TimeoutExpired as error:
        raise Failure(str(error)) from None
    if done.returncode != 0:
        raise Failure(f"{' '.join(map(str, command))[:300]} exited with {done.returncode}:\n"
                      f"{done.stdout}{done.stderr}")
    return done.stdout


def program_of(expected):
    for suffix in ".py", ".ts", "":
        if (program := expected.with_suffix(suffix)).exists():
            return program
    raise Failure(f"{expected} has no program")


def missing_tool(program):
    if program.suffix == ".py":
        return not python_with(PYTHON_MODULES) and f"Python cannot import {PYTHON_MODULES}"
    if program.suffix == ".ts":
        return not shutil.which("tsc") and "tsc is not installed"
    return go_problem()


class Builder:
    """Makes programs use the clients in the folder `clients`."""

    def __init__(self, clients, programs, scratch):
        self._clients, self._scratch = clients, scratch
        self._typescript = [each for each in programs if each.suffix == ".ts"]
        self._project = scratch / "typescript"

    def command_of(self, program):
        if program.suffix == ".py":
            return ["env", f"PYTHONPATH={self._clients / 'python'}", python_with(PYTHON_MODULES),
                    "-B", program]
        if program.suffix == ".ts":
            if not self._project.exists():
                self._compile_typescript()
            return [run(ROOT / "ci/lib/debian_node").strip(), "--no-warnings",
                    self._project / program.relative_to(RELEASES).with_suffix(".js")]
        # Go may raise the requirements in this copy of go.mod, as it would for a user.
        folder = Path(tempfile.mkdtemp(dir=self._scratch))
        for name in "go.mod", "go.sum":
            shutil.copy(program / name, folder)
        run("go", "mod", "edit", f"-replace=lockstep={self._clients / 'go'}", cwd=folder)
        run("go", "build", f"-modfile={folder / 'go.mod'}", "-mod=mod", "-buildvcs=false",
            "-ldflags=-s -w", "-o", folder / "program", cwd=program, CGO_ENABLED="0")
        return [folder / "program"]

    def _compile_typescript(self):
        """Compiles all programs at once, because tsc takes seconds to start."""
        project = self._project
        shutil.copytree(self._clients / "js/src", project / "src")
        for source in RELEASES / "clients/libsql.ts", *self._typescript:
            target = project / source.relative_to(RELEASES)
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source, target)
        (project / "tsconfig.json").write_text(json.dumps(TSCONFIG))
        (project / "package.json").write_text(json.dumps(PACKAGE))
        run("tsc", "--project", project)


def check_program(command, expected, binaries, scratch):
    node = Node(Path(tempfile.mkdtemp(dir=scratch)) / "node", binaries=binaries)
    try:
        found = run(*command, node.start().ready().http, cwd=scratch)
    finally:
        node.kill()
    if found != expected:
        raise WrongData("its output differs:\n" + "".join(difflib.unified_diff(
            expected.splitlines(True), found.splitlines(True), "expected", "found", n=0)))
    return f"{len(found.splitlines())} results are as expected"


def behaviours(schema, scenario):
    """Describes all that the scenario does and expects, once for each client."""
    return {(client, tuple(schema), scenario.nodes,
             tuple((step.action, step.expected) for step in scenario.steps_of(client)))
            for client in RELEASED_CLIENTS if client not in scenario.skips}


def check_table(table, binaries, scratch):
    copy = scratch / TABLE
    copy.write_text(corrected(table))
    schema, scenarios, _ = read_table(SCENARIOS / TABLE)
    current = set().union(*(behaviours(schema, each) for each in scenarios))
    schema, scenarios, _ = read_table(copy)
    names = [each.name for each in scenarios if behaviours(schema, each) - current]
    if names:
        run(SCENARIOS / "scenarios_test", "--table", copy, "--seeds", "0",
            *(f"--client={client}" for client in (REFERENCE, *RELEASED_CLIENTS)), "--match",
            f"^({'|'.join(map(re.escape, names))})$", BIN=str(binaries))
    return f"today's table has {len(scenarios) - len(names)} scenarios, and {len(names)} more pass"


def clients_of(commit, scratch):
    run("git", "archive", "--output", scratch / "clients.tar", commit, "clients", cwd=ROOT)
    run("tar", "-xf", "clients.tar", cwd=scratch)
    return scratch / "clients"


def check_all(files, options, scratch):
    """Yields whether each of the files has passed."""
    binaries = options.bin.resolve()
    programs = {file: program_of(file) for file in files if file.name != TABLE}
    clients = clients_of(options.release, scratch) if options.own_clients else ROOT / "clients"
    builder = Builder(clients, programs.values(), scratch)
    for file in files:
        name = programs.get(file, file).relative_to(RELEASES)
        if file in programs and (problem := missing_tool(programs[file])):
            report_skip(f"{name}: {problem}")
            continue
        try:
            if file in programs:
                expected = file.read_text() if options.own_clients else corrected(file)
                text = check_program(builder.command_of(programs[file]), expected, binaries,
                                     scratch)
            else:
                text = check_table(file, binaries, scratch)
        except Failure as failure:
            print(f"{name}: FAILED: {failure}", flush=True)
            yield False
        else:
            print(f"{name}: {text}", flush=True)
            yield True


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=BIN)
    parser.add_argument("--own-clients", action="store_true",
                        help="run only the programs, without corrections, with the clients that "
                             "RELEASE has in Git history")
    parser.add_argument("release", nargs="?", metavar="RELEASE", help="check only this commit")
    options = parser.parse_args()
    if options.own_clients and not options.release:
        parser.error("--own-clients needs a RELEASE")
    patterns = ["*.expected"] if options.own_clients else ["*.expected", TABLE]
    files = sorted(file for pattern in patterns
                   for file in RELEASES.glob(f"{options.release or '*'}/clients/{pattern}"))
    if not files:
        parser.error(f"{RELEASES} holds no programs of the release {options.release}")
    with tempfile.TemporaryDirectory(prefix="lockstep-clients.") as scratch:
        results = list(check_all(files, options, Path(scratch)))
    print(f"{sum(results)} of {len(results)} programs and tables behave as expected")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
