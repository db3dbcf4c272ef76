"""Uses a release's copies of its guides: saves their recipes as files, and runs their examples."""
import os
import re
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

MOVE_GUIDE = "guides/move-an-application.txt"
FRAMEWORK_GUIDES = ["guides/rails.txt", "guides/laravel.txt", "guides/sqlite-library.txt"]
# This page has no examples, only the recipes that Debian 12's Rails needs too.
OLDER_FRAMEWORKS = "guides/older-frameworks.txt"
# The library's guide expects these users on its second cluster.
USERS = """[{"username": "app", "password": "change-me", "perms": ["query", "execute"]},
            {"username": "node", "password": "change-me-too", "perms": ["join"]},
            {"username": "*", "perms": ["ready"]}]"""


def copy_skeleton(release, folder):
    shutil.copytree(release / "application", folder)
    for name in "bootstrap/cache", "database", "db", "storage", "tmp":
        (folder / name).mkdir(parents=True)


def make_application(release, folder, pages="guides/*.txt"):
    """Makes a Rails and Laravel application that has the files of the matching guides."""
    copy_skeleton(release, folder)
    for page in sorted(release.glob(pages)):
        for marks, _, code in BLOCK.findall(corrected(page)):
            if mark := FILE_MARK.search(marks):
                (folder / mark[2]).parent.mkdir(parents=True, exist_ok=True)
                with (folder / mark[2]).open("w" if mark[1] else "a") as file:
                    file.write(code)


def for_debian_12(text):
    """Skips the steps for Rails 8, and adds the step that OLDER_FRAMEWORKS gives Laravel 8."""
    text = text.replace("<!-- Rails 8 -->", "<!-- not run -->")
    return re.sub(r"^rm -f (database/database\.sqlite)$", r"\g<0>; touch \1", text, flags=re.M)


def start_cluster(port, arguments):
    command = f"LOCKSTEP_PORT={port} {ROOT / 'ci/packaging/lockstep-cluster'} {arguments}"
    return Example(f"the cluster {arguments}", with_marks(command, "<!-- runs until Ctrl-C -->"))


def follow(page, binaries):
    """Runs the page's examples in an application without its recipes, beside three nodes."""
    with tempfile.TemporaryDirectory(prefix="lockstep-programs.",
                                     ignore_cleanup_errors=True) as name:
        scratch, ports, text = Path(name), choose_ports(), for_debian_12(corrected(page))
        make_application(page.parents[1], scratch / "bank", OLDER_FRAMEWORKS)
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
