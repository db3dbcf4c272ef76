"""Uses a release's copies of its guides: saves their recipes as files, and runs their examples."""
import os
import shutil
import sys
import tempfile
from pathlib import Path

from corrections import corrected
from harness import ROOT
from verdicts import WrongData

sys.path.append(str(ROOT / "ci/docs"))
from run_examples import (  # noqa: E402
    BLOCK, FILE_MARK, Example, choose_ports, passes, read_examples, with_marks)

LIBRARY_GUIDE, MOVE_GUIDE = "guides/sqlite-library.txt", "guides/move-an-application.txt"
# The library's guide expects these users on its second cluster.
USERS = """[{"username": "app", "password": "change-me", "perms": ["query", "execute"]},
            {"username": "node", "password": "change-me-too", "perms": ["join"]},
            {"username": "*", "perms": ["ready"]}]"""


def copy_skeleton(release, folder):
    shutil.copytree(release / "application", folder)
    for name in "bootstrap/cache", "database", "db":
        (folder / name).mkdir(parents=True)


def make_application(release, folder):
    """Makes a Rails and Laravel application that has the files of the library's guide."""
    copy_skeleton(release, folder)
    for marks, _, code in BLOCK.findall(corrected(release / LIBRARY_GUIDE)):
        if mark := FILE_MARK.search(marks):
            (folder / mark[2]).parent.mkdir(parents=True, exist_ok=True)
            with (folder / mark[2]).open("a") as file:
                file.write(code)


def start_cluster(port, arguments):
    command = f"LOCKSTEP_PORT={port} {ROOT / 'ci/packaging/lockstep-cluster'} {arguments}"
    return Example(f"the cluster {arguments}", with_marks(command, "<!-- runs until Ctrl-C -->"))


def follow(page, binaries):
    """Runs the page's examples in an application without recipes, beside three nodes."""
    with tempfile.TemporaryDirectory(prefix="lockstep-programs.",
                                     ignore_cleanup_errors=True) as name:
        scratch, ports, text = Path(name), choose_ports(), corrected(page)
        copy_skeleton(page.parents[1], scratch / "bank")
        (scratch / page.name).write_text(text)
        (scratch / "lockstep/build").mkdir(parents=True)
        (scratch / "lockstep/build/users.json").write_text(USERS)
        clusters = [start_cluster(ports["4001"], "build/cluster")]
        if "localhost:4101" in text:
            clusters.append(start_cluster(
                ports["4101"], "--tls build/secure -- -auth build/users.json -join-as node"))
        own = read_examples(scratch / page.name, ports)
        examples = [Example("the checkout", "cd lockstep\n"), *clusters,
                    Example("the project's folder", "cd ../bank\n"), *own]
        variables = {"PATH": f"{binaries}:{os.environ['PATH']}",
                     "LOCKSTEP_CLUSTER_PROGRAMS": str(binaries)}
        if not passes(examples, variables, scratch, timeout=600):
            raise WrongData("an example has failed, as shown above")
    return f"{len(own)} examples print what the guide shows"
