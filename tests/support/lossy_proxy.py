"""A reverse proxy for POST requests that times out on demand, as a load balancer may."""
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

from harness import Node


class LossyProxy:
    """Forwards to `node`. The next request whose body contains `loses_request` gets status 504
    without reaching the node, and the next that contains `loses_response` gets it afterwards."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.loses_request = self.loses_response = ""
        proxy = self

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"]))
                status, text = proxy._forward(self.path, body)
                self.send_response(status)
                self.send_header("Content-Length", str(len(text.encode())))
                self.send_header("Connection", "close")
                self.end_headers()
                self.wfile.write(text.encode())

            def log_message(self, *_: object) -> None:
                pass

        self._server = HTTPServer(("127.0.0.1", 0), Handler)
        self.http = f"127.0.0.1:{self._server.server_port}"
        threading.Thread(target=self._server.serve_forever).start()

    def _forward(self, path: str, body: bytes) -> tuple[int, str]:
        timeout = 504, "gateway timeout"
        if self.loses_request and self.loses_request.encode() in body:
            self.loses_request = ""
            return timeout
        response = self.node.request(path, body)
        if self.loses_response and self.loses_response.encode() in body:
            self.loses_response = ""
            return timeout
        return response

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()
