"""Three nodes on loopback with TLS and users, and a small Hrana client, for hrana_test."""
import http.client
import json
import signal
import socket
import ssl
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import Any

Json = dict[str, Any]
ADMIN = "admin:a"


def wait_until(condition: Callable[[], object], seconds: float = 30) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"the condition did not hold within {seconds} s")
        time.sleep(0.05)


def free_ports(count: int) -> list[int]:
    with ExitStack() as stack:
        sockets = [
            stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)
        ]
        ports = [each.getsockname()[1] for each in sockets]
    return ports


class Cluster:
    """A context manager. The users must include ADMIN with all permissions."""

    def __init__(self, programs: Path, users: list[Json], flags: list[str]) -> None:
        self.programs, self.users, self.flags = programs, users, flags
        self.nodes: dict[int, subprocess.Popen[bytes]] = {}
        ports = free_ports(6)
        self.http_ports = dict(enumerate(ports[:3], 1))
        self.raft_ports = dict(enumerate(ports[3:], 1))

    def __enter__(self) -> "Cluster":
        with ExitStack() as stack:
            self.scratch = Path(stack.enter_context(tempfile.TemporaryDirectory()))
            stack.callback(self.stop_all)
            subprocess.run(
                [self.programs / "lockstep", "certs", self.scratch / "keys"],
                check=True,
                stdout=subprocess.DEVNULL,
            )
            self.tls = ssl.create_default_context(cafile=self.scratch / "keys/ca.pem")
            self.set_users(self.users)
            for node in self.http_ports:
                self.restart(node)
            self.cleanup = stack.pop_all()
        return self

    def __exit__(self, *error: object) -> None:
        self.cleanup.close()

    def stop_all(self) -> None:
        for process in self.nodes.values():
            process.kill()
            process.wait()

    def log(self, node: int) -> Path:
        return self.scratch / f"node{node}.log"

    def restart(self, node: int) -> None:
        """Kills the node if it runs, starts it, and waits until it is ready."""
        if node in self.nodes:
            self.nodes[node].kill()
            self.nodes[node].wait()
        keys = self.scratch / "keys"
        join = ["-join", f"https://localhost:{self.http_ports[1]}", "-join-as", "admin"]
        with self.log(node).open("ab") as log:
            self.nodes[node] = subprocess.Popen(
                [
                    self.programs / "lockstepd",
                    "-node-id",
                    str(node),
                    "-http-addr",
                    f"localhost:{self.http_ports[node]}",
                    "-raft-addr",
                    f"localhost:{self.raft_ports[node]}",
                    "-http-cert",
                    keys / "node.pem",
                    "-http-key",
                    keys / "node.key",
                    "-http-ca-cert",
                    keys / "ca.pem",
                    "-cluster-secret-file",
                    keys / "cluster.secret",
                    "-auth",
                    self.scratch / "users.json",
                    *self.flags,
                    *(join if node > 1 else []),
                    self.scratch / f"node{node}",
                ],
                stderr=log,
            )
        wait_until(lambda: self.is_ready(node))

    def is_ready(self, node: int) -> bool:
        if self.nodes[node].poll() is not None:
            raise RuntimeError(f"node {node} has exited:\n{self.log(node).read_text()}")
        try:
            return self.request(node, "/readyz")[0] == 200
        except OSError:
            return False

    def set_users(self, users: list[Json]) -> None:
        """Writes the auth file, and waits until the running nodes have reloaded it."""
        path = self.scratch / "users.json"
        path.write_text(json.dumps(users))
        for node, process in self.nodes.items():
            before = self.log(node).read_text().count(f"reloaded {path}")
            process.send_signal(signal.SIGHUP)
            wait_until(lambda: self.log(node).read_text().count(f"reloaded {path}") > before)

    def leader(self) -> int:
        wait_until(lambda: all(map(self.is_ready, self.nodes)))
        return int(json.loads(self.request(1, "/status")[2])["store"]["leader"]["node_id"])

    @contextmanager
    def start_request(
        self,
        node: int,
        path: str,
        body: Json | None,
        token: str | None = ADMIN,
        key: str | None = None,
    ) -> Iterator[http.client.HTTPSConnection]:
        """Sends a POST, or without a body a GET, and disconnects when the context ends."""
        headers = {"Authorization": f"Bearer {token}"} if token else {}
        if body is not None:
            headers["Content-Type"] = "application/json"
        if key:
            headers["Idempotency-Key"] = key
        with closing(
            http.client.HTTPSConnection(
                "localhost", self.http_ports[node], timeout=60, context=self.tls
            )
        ) as connection:
            connection.request(
                "GET" if body is None else "POST",
                path,
                None if body is None else json.dumps(body),
                headers,
            )
            yield connection

    def request(
        self,
        node: int,
        path: str,
        body: Json | None = None,
        token: str | None = ADMIN,
        key: str | None = None,
    ) -> tuple[int, str | None, bytes]:
        """Returns the status, the content type and the body of the response."""
        with self.start_request(node, path, body, token, key) as connection:
            response = connection.getresponse()
            return response.status, response.getheader("Content-Type"), response.read()


class Refused(Exception):
    """The protocol's Error, of a whole request or (with status 200) of one of its results."""

    def __init__(self, status: int, error: Json) -> None:
        super().__init__(error["message"])
        self.status, self.code = status, error["code"]


def execute(sql: str, *arguments: Json) -> Json:
    return {"type": "execute", "stmt": {"sql": sql, "args": arguments}}


def rows_of(response: Json) -> list[list[Any]]:
    return [
        [int(value["value"]) if value["type"] == "integer" else value.get("value") for value in row]
        for row in response["result"]["rows"]
    ]


class Stream:
    def __init__(
        self, cluster: Cluster, node: int, token: str | None = ADMIN, baton: str | None = None
    ) -> None:
        self.cluster, self.node, self.token, self.baton = cluster, node, token, baton

    def send(self, *requests: Json, key: str | None = None) -> list[Json]:
        """Sends one pipeline and returns its responses. Raises Refused for its first error."""
        status, _, body = self.cluster.request(
            self.node, "/v3/pipeline", {"baton": self.baton, "requests": requests}, self.token, key
        )
        reply = json.loads(body)
        if status != 200:
            raise Refused(status, reply)
        self.baton = reply["baton"]
        for result in reply["results"]:
            if result["type"] == "error":
                raise Refused(status, result["error"])
        return [result["response"] for result in reply["results"]]

    def run(self, *statements: str) -> list[list[Any]]:
        """Sends each statement in a request of its own, and returns the rows of the last."""
        return [rows_of(self.send(execute(sql))[0]) for sql in statements][-1]
