"""Lists the API of this checkout's clients, by running the programs in clients/."""
import functools
import os
import re
import shutil
import subprocess
import sys

from observe_commands import HTTP
from support import RELEASES
from harness import ROOT, TIMEOUT, Failure
from requirements import go_problem

# Each list of the Python package, and the modules that it needs.
PYTHON_LISTS = {"python": "sys", "python-aio": "sys", "python-pytest": "pytest",
                "python-sqlalchemy": "sqlalchemy", "python-sqlalchemy-aio": "sqlalchemy, greenlet",
                "python-django": "django"}


@functools.cache
def python_with(modules):
    """Returns an interpreter that has the modules, or None. Only Debian's sees its packages."""
    for python in filter(shutil.which, [sys.executable, "/usr/bin/python3"]):
        if subprocess.run([python, "-c", f"import {modules}"], capture_output=True).returncode == 0:
            return python
    return None


def missing_tools():
    """Returns the names of the lists that this machine cannot make, each with the reason."""
    missing = {name: f"Python cannot import {modules}; run 'ci/setup full-tests'"
               for name, modules in PYTHON_LISTS.items() if not python_with(modules)}
    if problem := go_problem():
        missing["go"] = problem
    if not shutil.which("tsc"):
        missing["typescript"] = "tsc is not installed; install node-typescript"
    return missing


def lines_of(command, folder, node):
    # The fixture of the pytest plugin starts the lockstepd that it finds on the PATH.
    environment = os.environ | {"PATH": f"{node.binaries}:{os.environ['PATH']}"}
    done = subprocess.run(command, cwd=folder, env=environment, text=True, stdin=subprocess.DEVNULL,
                          capture_output=True, timeout=4 * TIMEOUT)
    if done.returncode != 0:
        raise Failure(f"{' '.join(map(str, command))} exited with {done.returncode}: {done.stderr}")
    port, listed_port = (address.partition(":")[2] for address in (node.http, HTTP))
    return set(re.sub(rf"\b{port}\b", listed_port, done.stdout).splitlines())


def observe_clients(node, scratch, lists, skipped):
    """The folder tls in `scratch` holds the files of `lockstep certs`."""
    programs = RELEASES / "clients"
    for name, modules in PYTHON_LISTS.items():
        if name not in skipped:
            lists[name] = lines_of([python_with(modules), "-B", programs / "python_api.py", name,
                                    ROOT / "clients/python", node.http], scratch, node)
    if "go" not in skipped:
        lists["go"] = lines_of(["go", "run", ".", ROOT / "clients/go", node.http, scratch / "tls"],
                               programs, node)
    if "typescript" not in skipped:
        lists["typescript"] = lines_of(["node", programs / "typescript_api.cjs",
                                        ROOT / "clients/js", shutil.which("tsc")], scratch, node)
