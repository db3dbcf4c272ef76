"""Builds the adapters, and talks to one.

An adapter is a program that uses one client. Each line of its input is a JSON array with a command
and its argument. Each line of its output has the call's `value`, or the `kind`, `code` and
`message` of its error. SIGINT cancels the call that is running.
"""
import json
import os
import select
import shutil
import signal
import subprocess
import sys
from pathlib import Path

from harness import BIN, ROOT, TIMEOUT, Failure, Json
from requirements import lacks_go, report_skip

HERE = Path(__file__).resolve().parent
CPP_ADAPTER = BIN / "lockstep-stream-adapter"
LIBRARY = BIN.parent / "lib/lockstep/libsqlite3.so.0"
TSCONFIG = {"compilerOptions": {"target": "es2021", "module": "node16", "strict": True, "types": [],
                                "lib": ["es2021", "dom"], "skipLibCheck": True}}
PACKAGE = {"name": "lockstep-db", "type": "module", "exports": "./src/index.js"}


def is_available(client: str) -> bool:
    if client == "cpp" and not CPP_ADAPTER.exists():
        report_skip(f"the C++ client: {CPP_ADAPTER} is missing; run ci/build --all")
        return False
    if client == "library" and not LIBRARY.exists():
        report_skip(f"the SQLite library: {LIBRARY} is missing; run ci/build")
        return False
    if client == "typescript" and not shutil.which("tsc"):
        report_skip("the TypeScript client: tsc is not installed; run ci/setup full-tests")
        return False
    return client != "go" or not lacks_go("the Go driver")


def build(client: str, folder: Path) -> list[str | Path]:
    """Returns the command that starts the adapter."""
    if client == "cpp":
        return [CPP_ADAPTER]
    if client == "library":
        # Other builds of Python than the system's may have SQLite linked in.
        return ["/usr/bin/python3", "-SB", HERE / "library_adapter.py", BIN / "lockstep",
                folder / "app.db"]
    if client == "go":
        subprocess.run(["go", "build", "-C", HERE / "go_adapter", "-buildvcs=false",
                        "-ldflags=-s -w", "-o", folder / "adapter"], check=True,
                       env=os.environ | {"CGO_ENABLED": "0"})
        return [folder / "adapter"]
    if client == "typescript":
        shutil.copytree(ROOT / "clients/js/src", folder / "src")
        for name in "js/hrana.ts", "js/node.d.ts", "scenarios/typescript_adapter.ts":
            (folder / name).parent.mkdir(exist_ok=True)
            shutil.copy(HERE.parent / name, folder / name)
        (folder / "tsconfig.json").write_text(json.dumps(TSCONFIG))
        (folder / "package.json").write_text(json.dumps(PACKAGE))
        subprocess.run(["tsc", "--project", folder], check=True)
        node = subprocess.check_output([ROOT / "ci/lib/debian_node"], text=True).strip()
        return [node, "--no-warnings", "--expose-gc", folder / "scenarios/typescript_adapter.js"]
    return ["env", f"PYTHONPATH={ROOT / 'clients/python'}", sys.executable, "-B",
            HERE / f"{client}_adapter.py"]


class Adapter:
    """Starts its process at the first command, and again after kill()."""

    def __init__(self, command: list[str | Path], patience: float) -> None:
        self._command, self._patience = command, patience
        self._process: subprocess.Popen[str] | None = None

    def send(self, command: str, argument: object) -> None:
        self._seconds = self._patience if self._process else TIMEOUT
        self._process = self._process or subprocess.Popen(
            self._command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        print(json.dumps([command, argument]), file=self._process.stdin, flush=True)

    def receive(self) -> Json:
        assert self._process and self._process.stdout
        if not select.select([self._process.stdout], [], [], self._seconds)[0]:
            raise Failure(f"the call did not return within {self._seconds:g} s")
        if not (line := self._process.stdout.readline()):
            raise Failure(f"the adapter exited with code {self._process.wait()}")
        reply: Json = json.loads(line)
        return reply

    def cancel(self) -> None:
        assert self._process
        self._process.send_signal(signal.SIGINT)

    def kill(self) -> None:
        if self._process:
            with self._process:
                self._process.kill()
        self._process = None
