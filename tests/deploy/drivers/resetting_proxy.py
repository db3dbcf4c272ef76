"""A TCP proxy that makes the outcome of a write unknown."""
import contextlib
import select
import socket
import socketserver
import struct
import threading
from collections.abc import Iterator


@contextlib.contextmanager
def resetting_proxy(address: str, marker: bytes) -> Iterator[str]:
    """Yields its address. A request with `marker` runs, and then its connection is reset."""
    host, port = address.split(":")

    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            client, sent = self.request, b""
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            with (client, socket.create_connection((host, int(port))) as node,
                  contextlib.suppress(ConnectionError)):
                while True:
                    source = select.select([client, node], [], [])[0][0]
                    data = source.recv(65536)
                    if not data or (source is node and marker in sent):
                        return
                    sent += data if source is client else b""
                    (node if source is client else client).sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()
