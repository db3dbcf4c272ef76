"""A proxy that disturbs chosen requests. It passes all else on unchanged, disconnections too."""
import re
import select
import socket
import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field

from harness import TIMEOUT

FAULTS = ("lose request", "delay request", "lose response", "hold response", "bad gateway",
          "unavailable", "too large", "pass", "forward")
BAD_GATEWAY = b"HTTP/1.1 502 Bad Gateway\r\nContent-Length: 6\r\nConnection: close\r\n\r\n<html>"
# A node's status 503 usually means that nothing ran, but a proxy's does not.
UNAVAILABLE = (b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 16\r\nConnection: close\r\n"
               b"\r\nno server is up\n")
TOO_LARGE = (b"HTTP/1.1 413 Content Too Large\r\nContent-Length: 6\r\nConnection: close\r\n\r\n"
             b"<html>")
KEY_EXPIRED_BODY = b'{"code":"OUTCOME_UNKNOWN","message":"the key may have been dropped"}'
KEY_EXPIRED = (b"HTTP/1.1 500 Internal Server Error\r\nX-Lockstep-Reason: key-expired\r\n"
               b"Content-Length: %d\r\n\r\n%b" % (len(KEY_EXPIRED_BODY), KEY_EXPIRED_BODY))
DESCRIBE = b'"type":"describe"'
KEY = re.compile(rb"(?im)^idempotency-key: *(\S+)")
CONTENT_LENGTH = re.compile(rb"(?im)^content-length: *(\d+)")
MESSAGE = re.compile(rb'(?<="message":")(?:[^"\\]|\\.)*')


def connect(address: str) -> socket.socket:
    host, port = address.rsplit(":", 1)
    connection = socket.create_connection((host, int(port)), TIMEOUT)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


def is_whole(request: bytes) -> bool:
    head, separator, body = request.partition(b"\r\n\r\n")
    length = CONTENT_LENGTH.search(head)
    return bool(separator) and len(body) >= (int(length[1]) if length else 0)


@dataclass
class Rule:
    """Applies `fault` to a request that contains `text`.

    `action` runs when the node has responded, or at once if the request does not get that far.
    With the fault "pass" it runs before the request is forwarded, and with "forward" just after.
    """

    text: bytes
    fault: str
    action: Callable[[], None]
    repeats: bool
    was_described: bool = False
    has_matched: bool = False
    has_acted: bool = False
    key: bytes = b""  # That of the request that has matched.


@dataclass
class Rules:
    """Is shared by the relays of all nodes."""

    pending: list[Rule] = field(default_factory=list)
    delayed: list[tuple[str, bytes]] = field(default_factory=list)
    failures: list[Exception] = field(default_factory=list)
    keys: set[bytes] = field(default_factory=set)
    dropped_keys: set[bytes] = field(default_factory=set)
    hides_messages: bool = False
    hides_reasons: bool = False
    lock: threading.Lock = field(default_factory=threading.Lock)

    def match(self, request: bytes) -> Rule | None:
        body = request.partition(b"\r\n\r\n")[2]
        with self.lock:
            for rule in self.pending:
                if DESCRIBE in body and rule.text not in DESCRIBE:
                    # The fault is meant for the request that runs the statement.
                    rule.was_described |= rule.text in body
                elif rule.text in body and (rule.repeats or not rule.has_matched):
                    rule.has_matched, rule.key = True, b"".join(KEY.findall(request))
                    return rule
        return None

    def drop_described(self) -> None:
        """Drops the faults of a statement that could not be prepared, and so is never run."""
        with self.lock:
            self.pending = [rule for rule in self.pending
                            if rule.has_matched or not rule.was_described]

    def act(self, rule: Rule) -> None:
        try:
            rule.action()
        except Exception as error:
            self.failures.append(error)
        rule.has_acted = True

    def deliver(self) -> None:
        """Sends the delayed requests, and waits until the node has responded to each."""
        while self.delayed:
            address, request = self.delayed.pop(0)
            with connect(address) as node:
                node.sendall(request)
                node.recv(1)


class Relay:
    def __init__(self, target: str, rules: Rules) -> None:
        self._target, self._rules = target, rules
        self._clients: list[socket.socket] = []
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.http = f"127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def redirect(self, target: str) -> None:
        """Ends all connections, and passes later ones to `target`."""
        self._target = target
        for client in list(self._clients):
            with suppress(OSError):
                client.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()
        self.redirect(self._target)

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                client, _ = self._listener.accept()
                client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self._clients.append(client)
                threading.Thread(target=self._serve, args=[client], daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        with suppress(OSError), client, connect(self._target) as node:
            request = b""
            while True:
                source = select.select([client, node], [], [])[0][0]
                if not (data := source.recv(65536)):
                    return
                if source is node:
                    if self._rules.hides_messages:
                        data = MESSAGE.sub(lambda found: b"x" * len(found[0]), data)
                    if self._rules.hides_reasons:
                        data = data.replace(b"\nX-Lockstep-Reason:", b"\nX-Lockstep-Hidden:")
                    client.sendall(data)
                elif is_whole(request := request + data):
                    if not self._forward(request, client, node):
                        return
                    request = b""

    def _forward(self, request: bytes, client: socket.socket, node: socket.socket) -> bool:
        """Returns false if the connection must be closed."""
        for key in KEY.findall(request):
            self._rules.keys.add(key)
            # A node can tell that it may have dropped a key only if that names a log index.
            if key in self._rules.dropped_keys and key.startswith(b"lockstep-after."):
                client.sendall(KEY_EXPIRED)
                return True
            if key in self._rules.dropped_keys:
                request = request.replace(key, b"unknown-" + key)
        rule = self._rules.match(request)
        if not rule or rule.fault in ("pass", "forward"):
            if rule and rule.fault == "pass":
                self._rules.act(rule)
            node.sendall(request)
            if rule and rule.fault == "forward":
                self._rules.act(rule)
            return True
        if rule.fault == "delay request":
            self._rules.delayed.append((self._target, request))
        elif rule.fault not in ("lose request", "too large"):
            node.sendall(request)
            node.recv(65536)
        self._rules.act(rule)
        if rule.fault == "bad gateway":
            client.sendall(BAD_GATEWAY)
        elif rule.fault == "unavailable":
            client.sendall(UNAVAILABLE)
        elif rule.fault == "too large":
            client.sendall(TOO_LARGE)
        elif rule.fault == "hold response":
            client.recv(1)
        return False
