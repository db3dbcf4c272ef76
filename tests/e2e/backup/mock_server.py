"""A loopback HTTP server whose responses come from a function, with scripted faults."""
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


@dataclass
class Request:
    method: str
    target: str
    headers: dict[str, str]  # Names are in lower case.
    body: bytes


@dataclass
class Response:
    status: int
    body: bytes = b""
    headers: dict[str, str] = field(default_factory=dict)
    cut_after: int | None = None  # The connection closes after this many bytes of the body.


class MockServer(ThreadingHTTPServer):
    """`fault` may answer in place of `respond`."""

    def __init__(self, respond: Callable[[Request], Response]) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.respond = respond
        self.fault: Callable[[Request], Response | None] = lambda _: None
        self.requests: list[str] = []
        self.url = f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()

    def __exit__(self, *error: object) -> None:
        self.shutdown()
        self.server_close()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: MockServer

    def serve(self) -> None:
        headers = {name.lower(): value for name, value in self.headers.items()}
        request = Request(self.command, self.path, headers,
                          self.rfile.read(int(headers.get("content-length", 0))))
        self.server.requests.append(
            f"{self.command} {self.path} {headers.get('range', '')}".strip())
        response = self.server.fault(request) or self.server.respond(request)
        self.send_response_only(response.status)
        for name, value in (response.headers | {"content-length": str(len(response.body))}).items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(response.body[:response.cut_after])
        self.close_connection = response.cut_after is not None

    def handle(self) -> None:
        try:
            super().handle()
        except ConnectionError:
            pass  # The tests kill nodes in the middle of requests.

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve
