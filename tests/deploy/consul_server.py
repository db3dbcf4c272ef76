"""A stand-in for Consul's key-value store, written from the documentation of its HTTP API.

Debian has no Consul package, so the discovery test uses this server instead.
"""
import base64
import http.server
import json
import ssl
import threading
import urllib.parse


class Consul(http.server.ThreadingHTTPServer):
    """Serves GET and PUT of /v1/kv/KEY, with ?cas=0 and an ACL token."""

    def __init__(self, port: int, token: str = "", tls: ssl.SSLContext | None = None) -> None:
        super().__init__(("127.0.0.1", port), Handler)
        self.token = token
        self.values: dict[str, bytes] = {}
        self.queries: list[dict[str, list[str]]] = []
        self.lock = threading.Lock()
        # The next successful creation of a key gets no response.
        self.loses_response = False
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Handler(http.server.BaseHTTPRequestHandler):
    server: Consul

    def respond(self, status: int, body: str) -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def serve(self) -> None:
        url = urllib.parse.urlsplit(self.path)
        key = urllib.parse.unquote(url.path.removeprefix("/v1/kv/"))
        query = urllib.parse.parse_qs(url.query, keep_blank_values=True)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        store = self.server
        if self.headers.get("X-Consul-Token", "") != store.token:
            return self.respond(403, "ACL not found")
        with store.lock:
            store.queries.append(query)
            if self.command == "GET":
                if key not in store.values:
                    return self.respond(404, "")
                value = base64.b64encode(store.values[key]).decode()
                return self.respond(
                    200, json.dumps([{"Key": key, "Flags": 0, "Value": value}], indent=4)
                )
            if query.get("cas") == ["0"] and key in store.values:
                return self.respond(200, "false\n")
            store.values[key] = body
            if store.loses_response:
                store.loses_response = False
            else:
                self.respond(200, "true\n")

    do_GET = do_PUT = serve

    def log_message(self, format: str, *args: object) -> None:
        pass
