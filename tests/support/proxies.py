"""Reverse proxies on loopback, for tests of the clients behind them."""
import http.client
import os
import shutil
import subprocess
import threading
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from harness import free_address, wait_until


@dataclass
class Message:
    """A request has a method and a path, and a response has a status."""
    body: bytes = b""
    headers: list[tuple[str, str]] = field(default_factory=list)
    status: int = 0
    method: str = ""
    path: str = ""


Forward = Callable[[Message], Message]
# It gets a request and the function that forwards one. Without a result, the connection is closed.
Policy = Callable[[Message, Forward], Message | None]


def as_older_node(request: Message, forward: Forward) -> Message:
    """A node before release 0.8.0 ignores the option fixed-time."""
    request.headers = [(name, value.replace("fixed-time", "")) for name, value in request.headers]
    return forward(request)


class Proxy:
    """Passes each whole request to a policy, on the thread of its connection."""

    def __init__(self, node: str, policy: Policy) -> None:
        self._node = node
        forward = self._forward

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                response = policy(Message(body, self.headers.items(), 0, self.command, self.path),
                                  forward)
                if response is None:
                    self.close_connection = True
                    return
                self.send_response_only(response.status)
                for name, value in response.headers:
                    if name.lower() not in ("transfer-encoding", "content-length"):
                        self.send_header(name, value)
                self.send_header("Content-Length", str(len(response.body)))
                with suppress(OSError):
                    self.end_headers()
                    self.wfile.write(response.body)

            do_GET = do_POST

        self._server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.http = f"127.0.0.1:{self._server.server_port}"
        threading.Thread(target=self._server.serve_forever, args=[0.02], daemon=True).start()

    def _forward(self, request: Message) -> Message:
        with closing(http.client.HTTPConnection(self._node)) as connection:
            connection.request(request.method, request.path, request.body, dict(request.headers))
            response = connection.getresponse()
            return Message(response.read(), response.getheaders(), response.status)

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()


class Nginx:
    """An nginx of its own, with the default settings apart from `directives`."""

    def __init__(self, node: str, folder: Path, directives: str = "") -> None:
        self.http = free_address()
        folder.mkdir()
        self._log = folder / "access.log"
        paths = "".join(f"{kind}_temp_path {folder / kind};"
                        for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        (folder / "nginx.conf").write_text(f"""
            daemon off; master_process off; pid {folder}/pid; events {{}}
            http {{ access_log {self._log}; {paths} {directives}
                server {{ listen {self.http}; location / {{ proxy_pass http://{node}; }} }} }}""")
        program = shutil.which("nginx", path=f"{os.environ['PATH']}:/usr/sbin") or "nginx"
        self._process = subprocess.Popen(
            [program, "-e", folder / "error.log", "-c", folder / "nginx.conf"])
        try:
            # nginx writes this file after it has begun to listen.
            wait_until((folder / "pid").exists, "the start of nginx")
        except BaseException:
            self.close()
            raise

    def statuses(self) -> set[int]:
        """Returns those of its responses so far."""
        return {int(line.split('"')[2].split()[0]) for line in self._log.read_text().splitlines()}

    def close(self) -> None:
        self._process.kill()
        self._process.wait()
