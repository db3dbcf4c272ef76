"""Makes the Python client importable, and provides a proxy that disturbs chosen requests."""
import http.client
import importlib.util
import json
import os
import sys
import threading
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[3]
CLIENT = ROOT / "clients/python"
ENVIRONMENT = os.environ | {"PYTHONPATH": str(CLIENT), "PYTHONDONTWRITEBYTECODE": "1"}

sys.path += [str(ROOT / "tests/support"), str(CLIENT)]
from requirements import skip  # noqa: E402

Forward = Callable[[], tuple[int, bytes]]
Fault = Callable[[Forward], object]


class Refusal(NamedTuple):
    """A fault in which the proxy itself responds with an error of the protocol."""

    status: int
    code: str
    reason: str
    has_run: bool = False  # The error is that of the request's statement, and closes the stream.


def require_modules(*names: str) -> None:
    for name in names:
        if not importlib.util.find_spec(name):
            skip(f"{sys.executable} has no module {name}; run ci/setup full-tests")


class Proxy:
    """Forwards requests to `address`, and responds in chunks. Only POST requests are noted."""

    def __init__(self, address: str) -> None:
        self.address = address
        self.requests: list[bytes] = []
        self.headers: list[dict[str, str]] = []  # Those of `requests`.
        self.hidden_headers: set[str] = set()  # They are removed from responses.
        self.hidden_options: set[str] = set()  # They are removed from X-Lockstep-Options.
        self.rewrite: Callable[[bytes], bytes] = lambda body: body
        self._faults: list[tuple[bytes, Fault | Refusal]] = []
        proxy = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def do_GET(self) -> None:
                self.relay(None)

            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"]))
                proxy.requests.append(body)
                proxy.headers.append(dict(self.headers))
                body = proxy.rewrite(body)
                self.headers.replace_header("Content-Length", str(len(body)))
                self.relay(body)

            def relay(self, body: bytes | None) -> None:
                method, path, headers = self.command, self.path, dict(self.headers)
                if options := headers.get("X-Lockstep-Options"):
                    headers["X-Lockstep-Options"] = ", ".join(
                        each for each in options.split(", ") if each not in proxy.hidden_options)
                returned: list[tuple[str, str]] = []

                def forward() -> tuple[int, bytes]:
                    connection = http.client.HTTPConnection(proxy.address, timeout=90)
                    connection.request(method, path, body, headers)
                    with connection.getresponse() as response:
                        result = response.status, response.read()
                        returned[:] = response.getheaders()
                    connection.close()
                    return result
                if body and proxy._faults and proxy._faults[0][0] in body:
                    self.close_connection = True
                    fault = proxy._faults.pop(0)[1]
                    if isinstance(fault, Refusal):
                        self.refuse(fault)
                    else:
                        fault(forward)
                    return
                try:
                    status, content = forward()
                except ConnectionError:
                    self.close_connection = True
                    return
                self.send_response(status)
                for name, value in returned:
                    if name.lower().startswith(("x-lockstep-", "content-type")) and (
                            name not in proxy.hidden_headers):
                        self.send_header(name, value)
                self.send_header("Transfer-Encoding", "chunked")
                self.end_headers()
                for chunk in (*filter(None, (content[:5], content[5:])), b""):
                    self.wfile.write(b"%x\r\n%b\r\n" % (len(chunk), chunk))

            def refuse(self, refusal: Refusal) -> None:
                self.send_response(refusal.status)
                self.send_header("X-Lockstep-Reason", refusal.reason)
                self.send_header("Connection", "close")
                self.end_headers()
                error = {"code": refusal.code, "message": "refused"}
                ran = {"baton": None, "results": [
                    {"type": "error", "error": error},
                    {"type": "ok", "response": {"type": "get_autocommit", "is_autocommit": True}}]}
                self.wfile.write(json.dumps(ran if refusal.has_run else error).encode())

            def log_message(self, *_: object) -> None:
                pass

        self._server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.http = f"127.0.0.1:{self._server.server_port}"
        threading.Thread(target=self._server.serve_forever, args=[0.02], daemon=True).start()

    def disturb(self, text: str, fault: Fault | Refusal = lambda forward: forward()) -> None:
        """The next request with `text` gets no response, and only `fault` can forward it."""
        self._faults.append((text.encode(), fault))

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()
        assert not self._faults, f"no request matched {self._faults[0][0]!r}"
