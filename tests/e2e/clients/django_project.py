"""Runs the Django project in clients/python/tests/django_project with Debian's Python."""
import json
import os
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))

from harness import BIN, ROOT, Cluster, Failure, Json, NodeTest  # noqa: E402
from requirements import skip  # noqa: E402

PYTHON = "/usr/bin/python3"
PROJECT = ROOT / "clients/python/tests/django_project"
MANAGE = [PYTHON, str(PROJECT / "manage.py")]

if subprocess.run([PYTHON, "-c", "import django"], stderr=subprocess.DEVNULL).returncode != 0:
    skip("Django is not installed; run ci/setup test")


def hosts(cluster: Cluster) -> str:
    return ",".join(node.http for node in cluster)


def database(host: str, **settings: object) -> Json:
    return {"ENGINE": "lockstep.django", "HOST": host, **settings}


class ProjectTest(NodeTest):
    """`databases` is the project's setting DATABASES, and `path` its PATH."""

    def setUp(self) -> None:
        super().setUp()
        self.databases: Json = {}
        self.path = f"{BIN}:/usr/bin:/bin"
        (self.scratch / "tmp").mkdir()

    def environment(self) -> dict[str, str]:
        # An inherited PYTHONPATH can select another version of Django.
        modules = [str(ROOT / "clients/python"), os.environ.get("PYTHONPATH", "")]
        return {"DATABASES": json.dumps(self.databases), "PATH": self.path,
                "PYTHONPATH": ":".join(filter(None, modules)), "PYTHONDONTWRITEBYTECODE": "1",
                "HOME": str(self.scratch), "TMPDIR": str(self.scratch / "tmp")}

    def run_in_project(self, *command: str | Path, status: int = 0, answer: str = "") -> str:
        """Returns both output streams."""
        done = subprocess.run(command, cwd=PROJECT, env=self.environment(), text=True, timeout=300,
                              input=answer, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        if done.returncode != status:
            raise Failure(f"{command} exited with {done.returncode}, not {status}:\n{done.stdout}")
        return done.stdout

    def manage(self, *arguments: str, status: int = 0, answer: str = "") -> str:
        return self.run_in_project(*MANAGE, *arguments, status=status, answer=answer)
