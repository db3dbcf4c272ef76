"""Three real nodes with authentication, for the test of the web console."""
import base64
import json
import signal
import socket
import subprocess
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

PASSWORD = "secret"
USERS = {"admin": ["all"], "reader": ["ui", "query"]}
WITHOUT_PROXY = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def wait_until(condition: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        if time.monotonic() > deadline:
            raise AssertionError(f"timed out waiting for {what}")
        time.sleep(0.1)


class Nodes:
    def __init__(self, program: Path, folder: Path, *flags: str) -> None:
        self.command = [str(program), f"-auth={folder}/users.json", *flags]
        self.folder = folder
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(6)]
        addresses = [f"127.0.0.1:{each.getsockname()[1]}" for each in sockets]
        for each in sockets:
            each.close()
        self.http = dict(enumerate(addresses[:3], start=1))
        self.raft = dict(enumerate(addresses[3:], start=1))
        self.permit_everyone([])

    def permit_everyone(self, permissions: list[str]) -> None:
        users: list[object] = [{"username": name, "password": PASSWORD, "perms": perms}
                               for name, perms in USERS.items()]
        users.append({"username": "*", "perms": permissions})
        (self.folder / "users.json").write_text(json.dumps(users))
        for process in self.processes.values():
            process.send_signal(signal.SIGHUP)

    def start(self, *nodes: int) -> None:
        for node in nodes:
            with (self.folder / f"{node}.log").open("a") as log:
                self.processes[node] = subprocess.Popen(
                    [*self.command, f"-node-id={node}", f"-http-addr={self.http[node]}",
                     f"-raft-addr={self.raft[node]}", "-bootstrap-expect=3", "-join-as=admin",
                     f"-join={','.join(self.raft.values())}", f"{self.folder}/{node}"],
                    stdout=log, stderr=log)
        wait_until(lambda: all(self.request(node, "/readyz")[0] == 200 for node in self.processes),
                   "the nodes to be ready")

    def kill(self, *nodes: int) -> None:
        for node in nodes or list(self.processes):
            process = self.processes.pop(node)
            process.kill()
            process.wait()

    def request(self, node: int, path: str, body: object = None,
                headers: dict[str, str] | None = None, user: str = "admin") -> tuple[int, str]:
        """Returns the status and the body, or status 0 if the node is not reachable."""
        login = base64.b64encode(f"{user}:{PASSWORD}".encode()).decode()
        request = urllib.request.Request(
            f"http://{self.http[node]}{path}", None if body is None else json.dumps(body).encode(),
            {"Authorization": f"Basic {login}", **(headers or {})})
        try:
            with WITHOUT_PROXY.open(request) as reply:
                return reply.status, reply.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()
        except OSError:
            return 0, ""

    def sql(self, *statements: object) -> Any:
        """Runs statements that must succeed, and returns the rows of the last."""
        status, body = self.request(min(self.processes), "/db/request", statements)
        assert status == 200 and '"error"' not in body, body
        return json.loads(body)["results"][-1].get("values")

    def progress(self) -> Any:
        return json.loads(self.request(min(self.processes), "/replication")[1])

    def leader(self) -> int:
        return int(json.loads(self.request(min(self.processes), "/leader")[1])["id"])
