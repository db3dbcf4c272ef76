"""Starts real lockstepd processes on loopback and sends them requests, for the Python tests.

A test adds this folder to sys.path, derives from NodeTest and calls self.node() or self.cluster().
Every wait polls with a deadline, and a test ends only the processes that it started.
"""
import base64
import fcntl
import http.client
import json
import os
import random
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import Any, Self, TypeVar

from verdicts import Failure as Failure
from verdicts import WrongData, has_crashed, report_crash

Json = dict[str, Any]
Headers = dict[str, str]
T = TypeVar("T")

ROOT = Path(__file__).resolve().parents[2]
TIMEOUT = 90  # seconds, for every wait and request
# pick_port in lib.sh uses the same range and the same file.
PORTS = range(16000, 24000)
NEXT_PORT = Path(f"/tmp/lockstep-next-port.{os.getuid()}")
PASSWORD = "secret"
ADMIN: Json = {"username": "admin", "password": PASSWORD, "perms": ["all"]}


def find_binaries() -> Path:
    """A NAME_test script takes the folder of the programs as its first argument or from $BIN."""
    if sys.argv[0].endswith("_test") and len(sys.argv) > 1 and Path(sys.argv[1]).is_dir():
        return Path(sys.argv.pop(1)).resolve()
    return Path(os.environ.get("BIN") or ROOT / "build/release/bin").resolve()


BIN = find_binaries()


class RowReads(threading.local):
    """Counts this thread's queries that returned rows.

    If a condition reads rows and stays false until the timeout, those rows are wrong.
    """

    count = 0


ROW_READS = RowReads()


def wait_until(condition: Callable[[], T], what: str = "a condition",
               seconds: float = TIMEOUT) -> T:
    """Polls until `condition` returns a true value, and returns that value."""
    deadline = time.monotonic() + seconds
    reads = ROW_READS.count
    while not (value := condition()):
        if time.monotonic() > deadline:
            kind = Failure if ROW_READS.count == reads else WrongData
            raise kind(f"timed out after {seconds} s waiting for {what}")
        time.sleep(0.05)
    return value


def wait_for_data(condition: Callable[[], T], what: str) -> T:
    """Like wait_until, for rows that must arrive somewhere, such as in a backup or a webhook."""
    try:
        return wait_until(condition, what)
    except Failure as failure:
        raise WrongData(str(failure)) from failure


def is_free(address: str) -> bool:
    host, port = address.rsplit(":", 1)
    try:
        socket.create_server((host, int(port))).close()
    except OSError:
        return False
    return True


def free_port(count: int = 1) -> int:
    """Returns the first of `count` consecutive unused ports that no other test has been given.

    All tests of a user take their ports from one counter, so a port stays reserved while its node
    restarts. The range is below that of outgoing connections.
    """
    with open(os.open(NEXT_PORT, os.O_RDWR | os.O_CREAT, 0o600), "r+") as counter:
        fcntl.flock(counter, fcntl.LOCK_EX)
        text = counter.readline().strip()
        port = int(text) if text.isdigit() else random.choice(PORTS)
        for _ in range(200):
            if port not in PORTS or port + count - 1 not in PORTS:
                port = PORTS.start
            if all(is_free(f"127.0.0.1:{port + offset}") for offset in range(count)):
                counter.seek(0)
                counter.write(f"{port + count}\n")
                return port
            port += count
    raise Failure(f"found no free loopback port from {PORTS.start} to {PORTS.stop - 1}")


def free_address(host: str = "127.0.0.1") -> str:
    return f"{host}:{free_port()}"


def node_environment(home: Path) -> dict[str, str]:
    """Leaves out the host's proxy and cloud settings, and forbids the instance metadata service."""
    kept = {name: value for name, value in os.environ.items()
            if name in ("PATH", "TMPDIR", "LD_LIBRARY_PATH")
            or name.endswith(("SAN_OPTIONS", "SAN_SYMBOLIZER_PATH"))}
    return kept | {"HOME": str(home), "AWS_EC2_METADATA_DISABLED": "true"}


class Node:
    """A lockstepd with the data directory `data`. It runs in the parent of that directory.

    `flags` apply to every start. Unless they hold "-node-id", "-http-addr" or "-raft-addr" and a
    value, the ID is the directory's name and the ports are free ones. Both output streams are
    appended to `log`. Requests use `login` ("user:password") and `tls`, if these are set.
    """

    def __init__(self, data: Path, *flags: str | Path, binaries: Path = BIN) -> None:
        self.data, self.binaries = data, binaries
        self.flags = [str(flag) for flag in flags]
        self.name = self._flag("-node-id", lambda: data.name)
        self.http = self._flag("-http-addr", free_address)
        self.raft = self._flag("-raft-addr", free_address)
        self.log = data.with_name(f"{data.name}.log")
        self.login = ""
        self.tls: ssl.SSLContext | None = None
        self.process: subprocess.Popen[bytes] | None = None
        self._log_start = 0
        self._is_exit_known = False

    def _flag(self, name: str, default: Callable[[], str]) -> str:
        if name not in self.flags:
            self.flags = [name, default(), *self.flags]
        return self.flags[self.flags.index(name) + 1]

    def start(self, *flags: str | Path, env: dict[str, str] | None = None) -> Self:
        """Kills the node if it runs, and starts it with these further flags. Does not wait."""
        self.kill()
        with self.log.open("ab") as log:
            self._log_start, self._is_exit_known = log.tell(), False
            self.process = subprocess.Popen(
                [self.binaries / "lockstepd", *self.flags, *flags, self.data], cwd=self.data.parent,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env=node_environment(self.data.parent) | (env or {}))
        return self

    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def send_signal(self, number: int) -> None:
        """After SIGSTOP, this waits until every thread has stopped, which kill() does not."""
        assert self.process
        self.process.send_signal(number)
        if number == signal.SIGSTOP and self.process.returncode is None:
            os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def kill(self) -> None:
        """Fails if the node has crashed, unless the test has asked for its exit code."""
        if self.process:
            self.process.kill()
            if has_crashed(self.process.wait()) and not self._is_exit_known:
                raise self.failure("has crashed")

    def stop(self) -> int:
        """Sends SIGTERM and returns the exit code."""
        self.send_signal(signal.SIGTERM)
        return self.exit_code()

    def exit_code(self) -> int:
        """Waits until the process has exited."""
        assert self.process
        code = self.process.wait(TIMEOUT)
        self._is_exit_known = True
        report_crash(f"node {self.name}", code)
        return code

    def fatal(self) -> str:
        """Waits for exit code 1, and returns the last line of the log."""
        if self.exit_code() != 1:
            raise self.failure("should have exited with code 1")
        return self.output().splitlines()[-1]

    def output(self) -> str:
        """What the node has logged since its last start."""
        return self.log.read_bytes()[self._log_start:].decode(errors="replace")

    def failure(self, problem: str) -> Failure:
        state = "is running" if self.is_running() else f"exited with code {self.exit_code()}"
        tail = "\n".join(self.output().splitlines()[-15:])
        return Failure(f"node {self.name} {problem}. It {state}, and its log ends with:\n{tail}")

    def wait_until(self, condition: Callable[[], T], what: str = "a condition") -> T:
        """Like wait_until, but fails as soon as the node exits, and shows its log."""
        deadline = time.monotonic() + TIMEOUT
        reads = ROW_READS.count
        while not (value := condition()):
            if not self.is_running() or time.monotonic() > deadline:
                failure = self.failure(f"failed while the test waited for {what}")
                has_wrong_rows = self.is_running() and ROW_READS.count != reads
                raise WrongData(str(failure)) if has_wrong_rows else failure
            time.sleep(0.05)
        return value

    def ready(self, path: str = "/readyz") -> Self:
        self.wait_until(lambda: self.request(path)[0] == 200, path)
        return self

    @contextmanager
    def send(self, path: str, body: object = None, headers: Headers | None = None, *,
             method: str = "", login: str | None = None) -> Iterator[http.client.HTTPConnection]:
        """Sends a GET, or with a body a POST, and disconnects when the context ends.

        A body of bytes is sent as it is, and any other as JSON. login="" sends no credentials.
        """
        own: Headers = {}
        if login := self.login if login is None else login:
            own["Authorization"] = f"Basic {base64.b64encode(login.encode()).decode()}"
        if body is not None and not isinstance(body, bytes):
            body, own["Content-Type"] = json.dumps(body).encode(), "application/json"
        connection = (http.client.HTTPSConnection(self.http, timeout=TIMEOUT, context=self.tls)
                      if self.tls else http.client.HTTPConnection(self.http, timeout=TIMEOUT))
        with closing(connection):
            connection.request(method or ("GET" if body is None else "POST"), path, body,
                               own | (headers or {}))
            yield connection

    @contextmanager
    def open(self, path: str, body: object = None, headers: Headers | None = None,
             **options: Any) -> Iterator[http.client.HTTPResponse]:
        """Yields the unread response, for streams and headers. `options` are those of send()."""
        with self.send(path, body, headers, **options) as connection:
            with connection.getresponse() as response:
                yield response

    def request(self, path: str, body: object = None, headers: Headers | None = None,
                **options: Any) -> tuple[int, str]:
        """Returns the status and the body, or 0 and the error if there is no whole response."""
        try:
            with self.open(path, body, headers, **options) as response:
                return response.status, response.read().decode(errors="replace")
        except (OSError, http.client.HTTPException) as error:
            return 0, str(error)

    def call(self, path: str, body: object = None, headers: Headers | None = None,
             **options: Any) -> bytes:
        """Returns the body of a response that must have a status of 2xx."""
        try:
            with self.open(path, body, headers, **options) as response:
                content = response.read()
        except (OSError, http.client.HTTPException) as error:
            raise self.failure(f"did not respond to {path} ({error})") from error
        if response.status // 100 != 2:
            raise self.failure(f"responded to {path} with {response.status} {content[:500]!r}")
        return content

    def json(self, path: str, body: object = None, headers: Headers | None = None,
             **options: Any) -> Any:
        return json.loads(self.call(path, body, headers, **options))

    def execute(self, *statements: object, parameters: str = "transaction") -> int:
        """Runs writes that must succeed, and returns their log index."""
        response = self.json(f"/db/execute?raft_index&{parameters}", statements)
        if any("error" in each for each in [response, *response.get("results", [])]):
            raise Failure(f"a write failed on node {self.name}: {response}")
        return int(response["raft_index"])

    def rows(self, sql: object, level: str = "linearizable", parameters: str = "") -> Any:
        """Returns the rows of a query as a list, or its error as a string."""
        status, text = self.request(f"/db/query?level={level}&{parameters}", [sql])
        if status != 200:
            return f"status {status}: {text}"
        response = json.loads(text)
        result = (response.get("results") or [response])[0]
        ROW_READS.count += "error" not in result
        return result.get("error") or result.get("values", [])

    def status(self, key: str) -> Any:
        return self.json(f"/status?key={key}")

    def var(self, name: str) -> int:
        """A counter of /debug/vars, such as "store.num_auto_restores"."""
        section, key = name.rsplit(".", 1)
        return int(self.json("/debug/vars")[section][key])

    def metric(self, name: str) -> float:
        """A sample of /metrics. `name` includes the labels."""
        for line in self.call("/metrics").decode().splitlines():
            if line.startswith(f"{name} "):
                return float(line.split()[-1])
        raise Failure(f"node {self.name} has no metric {name}")


class Cluster:
    """Nodes 1 to `size` in `folder`, which bootstrap together. cluster[1] is a Node.

    `flags` may be changed between starts. `users` turns on authentication and must include ADMIN,
    whose login the requests use. Nothing runs before start().
    """

    def __init__(self, folder: Path, *flags: str | Path, size: int = 3,
                 users: Sequence[Json] = (), tls: bool = False, binaries: Path = BIN) -> None:
        self.folder, self.flags = folder, [str(flag) for flag in flags]
        self.nodes = {number: Node(folder / str(number), binaries=binaries)
                      for number in range(1, size + 1)}
        common = ["-bootstrap-expect", str(size), "-join", ",".join(node.raft for node in self)]
        if users:
            self.set_users(users)
            common += ["-auth", f"{folder}/users.json", "-join-as", "admin"]
        if tls:
            keys = folder / "keys"
            subprocess.run([binaries / "lockstep", "certs", keys], check=True,
                           stdout=subprocess.DEVNULL)
            common += ["-http-cert", f"{keys}/node.pem", "-http-key", f"{keys}/node.key",
                       "-http-ca-cert", f"{keys}/ca.pem",
                       "-cluster-secret-file", f"{keys}/cluster.secret"]
        for node in self:
            node.flags += common
            node.login = f"admin:{PASSWORD}" if users else ""
            node.tls = ssl.create_default_context(cafile=keys / "ca.pem") if tls else None

    def __getitem__(self, number: int) -> Node:
        return self.nodes[number]

    def __iter__(self) -> Iterator[Node]:
        return iter(self.nodes.values())

    def running(self) -> list[int]:
        return [number for number, node in self.nodes.items() if node.is_running()]

    def start(self, *numbers: int, wait: bool = True) -> Self:
        """Starts or restarts these nodes, or all, and waits until every running node is ready."""
        for number in numbers or self.nodes:
            self[number].start(*self.flags)
        if wait:
            for number in sorted({*(numbers or self.nodes), *self.running()}):
                self[number].ready()
        return self

    def kill(self, *numbers: int) -> None:
        with ExitStack() as kills:  # One node's crash must not leave the others running.
            for number in reversed(numbers or list(self.nodes)):
                kills.callback(self[number].kill)

    def set_users(self, users: Sequence[Json]) -> None:
        """Writes the file of -auth, and waits until the running nodes have reloaded it."""
        path = self.folder / "users.json"
        path.write_text(json.dumps(list(users)))
        for node in filter(Node.is_running, self):
            before = node.output().count(f"reloaded {path}")
            node.send_signal(signal.SIGHUP)
            node.wait_until(lambda: node.output().count(f"reloaded {path}") > before, "the reload")

    def leader(self) -> int:
        """Waits until all running nodes name the same running node as their leader."""
        def agreed() -> int:
            running = self.running()
            replies = [self[number].request("/leader") for number in running]
            named = {int(json.loads(text).get("id") or 0) if status == 200 else 0
                     for status, text in replies}
            return named.pop() if len(named) == 1 and named <= set(running) else 0
        return wait_until(agreed, "a leader")

    def request(self, number: int, path: str, body: object = None, headers: Headers | None = None,
                **options: Any) -> tuple[int, str]:
        return self[number].request(path, body, headers, **options)

    def sql(self, *statements: object) -> Any:
        """Runs statements that must succeed, and returns the rows of the last, or None."""
        response = self[self.running()[0]].json("/db/request", statements)
        if any("error" in each for each in [response, *response.get("results", [])]):
            raise Failure(f"a statement failed: {response}")
        ROW_READS.count += 1
        return response["results"][-1].get("values")

    def logs(self) -> str:
        return "".join(node.log.read_text(errors="replace") for node in self if node.process)


class NodeTest(unittest.TestCase):
    """Each test gets the folder `scratch`. Its nodes are killed when it ends."""

    def setUp(self) -> None:
        self.scratch = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="lockstep-ci.")))
        self._paths = 0

    def new_path(self, stem: str) -> Path:
        self._paths += 1
        return self.scratch / f"{stem}{self._paths}"

    def node(self, name: str = "", *flags: str | Path) -> Node:
        """Returns a node that has not been started."""
        node = Node(self.scratch / name if name else self.new_path("node"), *flags)
        self.addCleanup(node.kill)
        return node

    def cluster(self, *flags: str | Path, **options: Any) -> Cluster:
        """Returns a cluster whose nodes are ready. `options` are those of Cluster."""
        folder = self.new_path("cluster")
        folder.mkdir()
        cluster = Cluster(folder, *flags, **options)
        self.addCleanup(cluster.kill)
        return cluster.start()
