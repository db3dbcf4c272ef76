"""A small HTTP/1.1 client for one node, with a pool of keep-alive sockets.

http.client spends more CPU time on the headers of a response than the server spends on a small
query. This client sends a request in one piece and reads a header only when it needs its value.
"""
from __future__ import annotations

import contextlib
import os
import re
import select
import socket
import ssl
import threading
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple, TypeVar

from . import _cancellation
from ._clock import monotonic
from ._spool import Spool

T = TypeVar("T")

_IDLE_SOCKETS_MAX = 32
_HEAD_BYTES_MAX = 1 << 20
_RECEIVE_BYTES = 1 << 16
_PIECE_BYTES_MAX = 1 << 20
# One denial may come from a node that has just started, or that has missed some messages.
_DENIALS_BEFORE_LEAVING = 2
# A cancelled request waits for its response for this part of node_timeout, by default for 1 s.
_WAIT_AFTER_CANCELLATION = 1 / 3
_OPTIONS = (b"X-Lockstep-Options: identity, writer, bytes, loss, parts, index, resume, c-api, "
            b"claims\r\n")
_STATUS = re.compile(rb"http/1\.[01] ([2-5][0-9][0-9])[ \r]")
_LENGTH = re.compile(rb"\r\ncontent-length:[ \t]*([0-9]{1,18})[ \t]*\r\n")
_CHUNK_SIZE = re.compile(rb"[0-9a-fA-F]{1,15}(?=;|\Z)")
# The kernel notices a connection that a firewall has dropped while the node itself is healthy.
_TCP_OPTIONS = {"TCP_NODELAY": 1, "TCP_KEEPIDLE": 10, "TCP_KEEPINTVL": 5, "TCP_KEEPCNT": 4,
                "TCP_USER_TIMEOUT": 60_000}
# With TLS 1.3, a server refuses the client's certificate only after the request has been sent, but
# before it has read it. Any other alert may come after the request has run.
_HANDSHAKE_ALERTS = (
    "ALERT_ACCESS_DENIED", "ALERT_BAD_CERTIFICATE", "ALERT_CERTIFICATE_EXPIRED",
    "ALERT_CERTIFICATE_REQUIRED", "ALERT_CERTIFICATE_REVOKED", "ALERT_CERTIFICATE_UNKNOWN",
    "ALERT_DECRYPT_ERROR", "ALERT_HANDSHAKE_FAILURE", "ALERT_UNKNOWN_CA",
    "ALERT_UNSUPPORTED_CERTIFICATE")


class NetworkError(Exception):
    """No whole response arrived. Unless `was_sent` is false, the request may have been executed."""

    def __init__(self, node: Node, cause: OSError, was_sent: bool) -> None:
        self.was_sent = was_sent
        self.is_refusal = isinstance(cause, ConnectionRefusedError)
        self.is_silence = isinstance(cause, (socket.timeout, TimeoutError))
        self.is_tls_refusal = isinstance(cause, ssl.SSLError) and not isinstance(
            cause, (ssl.SSLEOFError, ssl.SSLZeroReturnError, ssl.SSLSyscallError)) and (
            "EOF" not in str(cause))
        self.is_handshake_alert = str(getattr(cause, "reason", "")).endswith(_HANDSHAKE_ALERTS)
        message = f"{node.url}: {cause}"
        # A Raft port accepts the connection, and closes it without a response.
        was_closed = isinstance(cause, (ConnectionError, ssl.SSLError)) and not (
            self.is_refusal or self.is_tls_refusal)
        if was_closed and not node.has_responded:
            message += (". If this is a node's Raft port (by default 4002), use its HTTP port (by "
                        "default 4001)")
        super().__init__(message)
        node.last_failure = message


class Response(NamedTuple):
    status: int
    head: bytes  # In lower case, with the last line's CRLF.
    body: bytes  # Of a response in parts, the last line.
    parts: Spool | None = None  # The lines before it.

    def header(self, name: str) -> str:
        return _header(self.head, name)

    @property
    def cluster_id(self) -> str:
        return _header(self.head, "x-lockstep-cluster-id")

    @property
    def is_alone(self) -> bool:
        """The node is the only member of a cluster that did not come from a forced recovery."""
        return b"\r\nx-lockstep-alone: true" in self.head


def _header(head: bytes, name: str) -> str:
    rest = head.partition(f"\r\n{name}:".encode())[2]
    return rest.partition(b"\r\n")[0].strip().decode("latin-1")


def split_lines(chunks: Iterator[bytes]) -> Iterator[bytes]:
    """Yields each line with its newline. The last may lack one."""
    pieces: list[bytes] = []
    for chunk in chunks:
        *ends, rest = chunk.split(b"\n")
        for end in ends:
            yield b"".join([*pieces, end, b"\n"])
            pieces = []
        pieces.append(rest)
    if last := b"".join(pieces):
        yield last


class Channel:
    """One socket. Its methods raise OSError."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self._buffer = b""
        self._last_head = b""
        self._denials = 0  # Health checks in a row that have not found this socket's node.
        self.is_reusable = True
        self.thread = _owning_thread()
        self.may_be_slow = False  # Silence is accepted for as long as the node proves alive.
        self.cancellation: _cancellation.Cancellation | None = None  # It can end the request.
        self._gives_up_at: float | None = None  # It is set once the request has been cancelled.
        self.socket = socket.create_connection((node.host, node.port), node.timeout)
        try:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            for name, value in _TCP_OPTIONS.items():
                if hasattr(socket, name):
                    self.socket.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), value)
            if node.tls:
                self.socket = node.tls.wrap_socket(self.socket, server_hostname=node.host)
        except BaseException:
            self.socket.close()
            raise

    @property
    def token(self) -> str:
        """Identifies the node at the other end, which may be one of several behind the address."""
        return _header(self._last_head, "x-lockstep-node")

    def is_closed_by_peer(self) -> bool:
        """An idle socket has nothing to read unless the peer has closed it."""
        if not hasattr(select, "poll"):
            return bool(select.select([self.socket], [], [], 0)[0])
        poller = select.poll()
        poller.register(self.socket, select.POLLIN)
        return bool(poller.poll(0))

    def _on_silence(self, error: OSError) -> None:
        if error.errno is not None or not is_network_error(error):
            raise error
        if not self.may_be_slow or self._gives_up_at or not self._is_node_alive():
            self._node.close_idle(self.token)
            raise socket.timeout(f"no response within {self.socket.gettimeout():g} s")

    def _transfer(self, operation: Callable[[Any], T], argument: object) -> T:
        """Calls the socket's send or recv, and meanwhile watches for a cancellation."""
        if not self.cancellation:
            return operation(argument)
        silent_at = monotonic() + self._node.timeout
        self.socket.settimeout(min(_cancellation.CHECK_INTERVAL, self._node.timeout))
        try:
            while True:
                if self.cancellation.stops_call:
                    self._stop_request()
                elif self.cancellation.is_response_overdue():
                    raise ConnectionError("no response has arrived since the task was cancelled")
                try:
                    return operation(argument)
                except socket.timeout as error:
                    if error.errno is not None or (
                            not self._gives_up_at and monotonic() >= silent_at):
                        raise
        finally:
            self.socket.settimeout(self._node.timeout)

    def _stop_request(self) -> None:
        """Closes the sending half, upon which the server ends the statement and responds.

        The response is needed if the statement had just finished: only its baton can roll back a
        transaction that the request has begun.
        """
        if not self._gives_up_at:
            self._gives_up_at = monotonic() + _WAIT_AFTER_CANCELLATION * self._node.timeout
            self.is_reusable = False
            with contextlib.suppress(OSError):
                socket.socket.shutdown(self.socket, socket.SHUT_WR)  # SSLSocket's would end TLS.
        elif monotonic() >= self._gives_up_at:
            raise socket.timeout("timed out")

    def _is_node_alive(self) -> bool:
        """Tells a node that runs a long statement from one that is frozen or out of reach."""
        token = self.token.encode("latin-1")
        try:
            response = self._node.get(b"/health", token and b"X-Lockstep-Node: %b\r\n" % token)
        except NetworkError as error:
            # A stopping node refuses connections while it finishes its requests.
            return error.is_refusal
        is_denied = response.header("x-lockstep-node-reachable") == "false"
        self._denials = self._denials + 1 if is_denied else 0
        return self._denials < _DENIALS_BEFORE_LEAVING

    def send(self, request: bytes) -> None:
        rest = memoryview(request)
        while rest:
            try:
                rest = rest[self._transfer(self.socket.send, rest[:1 << 18]):]
            except socket.timeout as error:
                self._on_silence(error)
            except (ConnectionError, ssl.SSLError):
                # A server that refuses a request early closes the socket, but it has said why.
                self.is_reusable = False
                return

    def _receive(self, may_end: bool = False) -> bytes:
        while True:
            try:
                data = self._transfer(self.socket.recv, _RECEIVE_BYTES)
            except socket.timeout as error:
                self._on_silence(error)
                continue
            if not data and not may_end:
                raise ConnectionError("the connection was closed before the response was complete")
            self._denials = 0
            return data

    def _read_until(self, end: bytes) -> bytes:
        while (position := self._buffer.find(end)) < 0:
            if len(self._buffer) > _HEAD_BYTES_MAX:
                raise ConnectionError("the response is not HTTP/1.1")
            self._buffer += self._receive()
        found, self._buffer = self._buffer[:position], self._buffer[position + len(end):]
        return found

    def _read(self, size: int) -> bytes:
        parts, missing = [self._buffer], size - len(self._buffer)
        while missing > 0:
            parts.append(self._receive())
            missing -= len(parts[-1])
        data = b"".join(parts)
        self._buffer = data[size:]
        return data[:size]

    def _read_pieces(self, size: int) -> Iterator[bytes]:
        for start in range(0, size, _PIECE_BYTES_MAX):
            yield self._read(min(size - start, _PIECE_BYTES_MAX))

    def exchange(self, request: bytes) -> Response:
        self.send(request)
        status, head = self.read_head()
        if b"application/x-ndjson" not in head:
            length = _LENGTH.search(head)
            if length and int(length[1]) == len(self._buffer) and b"chunked" not in head:
                body, self._buffer = self._buffer, b""  # This is the usual case.
                return Response(status, head, body)
            return Response(status, head, b"".join(self.read_body(head)))
        parts, last = Spool(), b""
        for line in split_lines(self.read_body(head)):
            if line.startswith(b"[") and not last:
                parts.add(line)
            else:
                last += line
        return Response(status, head, last, parts)

    def read_head(self) -> tuple[int, bytes]:
        head = self._read_until(b"\r\n\r\n").lower() + b"\r\n"
        status = _STATUS.match(head)
        if not status:
            raise ConnectionError("the response is not HTTP/1.1")
        self._node.has_responded, self._last_head = True, head
        if b"\r\nconnection: close" in head or head.startswith(b"http/1.0"):
            self.is_reusable = False
        return int(status[1]), head

    def read_body(self, head: bytes) -> Iterator[bytes]:
        if b"\r\ntransfer-encoding:" in head:
            while size := self._read_chunk_size():
                yield from self._read_pieces(size)
                self._read(2)
            while self._read_until(b"\r\n"):
                pass
        elif length := _LENGTH.search(head):
            yield from self._read_pieces(int(length[1]))
        else:
            self.is_reusable = False
            yield self._read(len(self._buffer))
            while data := self._receive(may_end=True):
                yield data
        if self._buffer:
            self.is_reusable = False

    def _read_chunk_size(self) -> int:
        size = _CHUNK_SIZE.match(self._read_until(b"\r\n"))
        if not size:
            raise ConnectionError("the response has an invalid chunk")
        return int(size[0], 16)


class Node:
    """One configured address. Any thread may use it, and so may a forked process."""

    def __init__(self, host: str, port: int, tls: ssl.SSLContext | None, authorization: bytes,
                 timeout: float) -> None:
        self.host, self.port, self.tls, self.timeout = host, port, tls, timeout
        authority = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
        self.url = f"{'https' if tls else 'http'}://{authority}"
        self.has_responded = False
        self.last_failure = ""
        self._headers = b"Host: %b\r\n%b%b" % (authority.encode(), authorization, _OPTIONS)
        self._idle: list[Channel] = []
        self._pid = os.getpid()

    def __del__(self) -> None:
        self.close_idle()

    def close_idle(self, token: str = "") -> None:
        """Closes the idle sockets to the node with this token, or without one all."""
        for channel in self._idle[:]:
            if (not token or channel.token == token) and self._claim(channel):
                channel.socket.close()

    def _claim(self, channel: Channel) -> bool:
        try:
            self._idle.remove(channel)
        except ValueError:
            return False  # Another thread has taken it.
        return True

    def _take(self, may_be_slow: bool) -> Channel:
        if self._pid != os.getpid():
            # Closing the child's descriptors sends nothing, so the parent's sockets stay usable.
            self.close_idle()
            self._pid = os.getpid()
        thread = _owning_thread()
        for channel in self._idle[::-1]:
            if channel.thread == thread and self._claim(channel):
                if not channel.is_closed_by_peer():
                    return channel
                channel.socket.close()
        channel = Channel(self)
        if not may_be_slow:
            return channel
        try:
            channel.exchange(self.format_get(b"/health"))  # The response has the node's token.
        except BaseException:
            channel.socket.close()
            raise
        if channel.is_reusable:
            return channel
        channel.socket.close()
        return Channel(self)

    def format_get(self, path: bytes, headers: bytes = b"") -> bytes:
        return b"GET %b HTTP/1.1\r\n%b%b\r\n" % (path, self._headers, headers)

    def get(self, path: bytes, headers: bytes = b"") -> Response:
        return self._exchange(self.format_get(path, headers), False)

    def post(self, path: bytes, body: bytes, cluster_id: str, key: bytes = b"", *,
             may_be_slow: bool, headers: bytes = b"") -> Response:
        """With a `cluster_id`, a node of another cluster runs nothing."""
        return self._exchange(
            b"POST %b HTTP/1.1\r\n%b%b%b%bContent-Type: application/json\r\n"
            b"Content-Length: %d\r\n\r\n%b" % (
                path, self._headers, headers,
                b"X-Lockstep-Cluster-Id: %b\r\n" % cluster_id.encode() if cluster_id else b"",
                key and b"Idempotency-Key: %b\r\n" % key, len(body), body), may_be_slow)

    def _exchange(self, request: bytes, may_be_slow: bool) -> Response:
        try:
            channel = self._take(may_be_slow)
        except OSError as error:
            if not is_network_error(error):
                raise
            raise NetworkError(self, error, was_sent=False) from None
        # Other requests are limited by node_timeout, and must find out that a node is silent.
        cancellation = _cancellation.current.get() if may_be_slow else None
        if cancellation and cancellation.stops_call:
            channel.socket.close()
            raise NetworkError(self, OSError("the call was cancelled"), was_sent=False)
        try:
            channel.may_be_slow, channel.cancellation = may_be_slow, cancellation
            response = channel.exchange(request)
        except BaseException as error:
            channel.socket.close()
            if isinstance(error, OSError) and is_network_error(error):
                raise NetworkError(self, error, was_sent=True) from None
            raise
        if channel.is_reusable and len(self._idle) < _IDLE_SOCKETS_MAX:
            self._idle.append(channel)
        else:
            channel.socket.close()
        return response

    def ask_role(self, cluster_id: str) -> Response:
        """Gets status 200 from the leader, and 301 from a follower that knows a leader.

        Unlike /leader and /status, this request needs only the query permission.
        """
        return self.post(b"/v3/pipeline?redirect", b'{"requests":[{"type":"close"}]}', cluster_id,
                         may_be_slow=False)


def _owning_thread() -> int:
    """Returns 0 if any thread can use a socket. One of gevent belongs to its thread's loop."""
    return 0 if socket.socket.__module__ == "socket" else threading.get_native_id()


def is_network_error(error: OSError) -> bool:
    """Tells the socket's errors from the TimeoutError of an application's signal handler."""
    trace = error.__traceback__
    while trace and trace.tb_next:
        trace = trace.tb_next
    module = trace.tb_frame.f_globals.get("__name__", "") if trace else ""
    # Libraries such as gevent replace the socket module.
    return (error.errno is not None or module == __name__ or "socket" in module or "ssl" in module
            or str(error) == "timed out")
