"""A TCP relay on loopback that can balance, delay, hold back and reset connections."""
import queue
import socket
import struct
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress

from harness import free_port

# Is given the port that a new connection comes from, and returns events that must be set for its
# data to pass.
Gates = Callable[[int], Sequence[threading.Event]]


def in_background(function: Callable[..., None], *arguments: object) -> None:
    threading.Thread(target=function, args=arguments, daemon=True).start()


class Connection:
    """Copies data both ways, `delay` seconds late. It closes both sockets when either ends."""

    def __init__(self, near: socket.socket, far: socket.socket, delay: float,
                 gates: Sequence[threading.Event]) -> None:
        self._near, self._far, self._delay, self._gates = near, far, delay, gates
        self.is_open = True
        for end in (near, far):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        in_background(self._serve)

    def reset(self) -> None:
        for end in (self._near, self._far):
            with suppress(OSError):
                end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self._end()

    def _end(self) -> None:
        self.is_open = False
        # This wakes the readers without sending a FIN, which would arrive before a reset.
        for end in (self._near, self._far):
            with suppress(OSError):
                end.shutdown(socket.SHUT_RD)

    def _serve(self) -> None:
        with self._near, self._far:
            back = threading.Thread(target=self._copy, args=(self._far, self._near), daemon=True)
            back.start()
            self._copy(self._near, self._far)
            back.join()

    def _copy(self, source: socket.socket, sink: socket.socket) -> None:
        # The queue has no limit, because both protocols wait for replies before they send much.
        chunks: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()

        def receive() -> None:
            with suppress(OSError):
                while self.is_open and (data := source.recv(1 << 16)):
                    chunks.put((time.monotonic() + self._delay, data))
            chunks.put((time.monotonic() + self._delay, b""))

        reader = threading.Thread(target=receive, daemon=True)
        reader.start()
        with suppress(OSError):
            while True:
                due, data = chunks.get()
                time.sleep(max(0, due - time.monotonic()))
                for gate in self._gates:
                    gate.wait()
                if not data or not self.is_open:
                    break
                sink.sendall(data)
        self._end()
        reader.join()


class Relay:
    """Gives each connection to the next of `targets` that accepts it. Opening one has no delay."""

    def __init__(self, targets: Sequence[str], delay: float = 0,
                 gates: Gates = lambda _: ()) -> None:
        self._port = free_port()
        self.address = f"127.0.0.1:{self._port}"
        self._targets, self._delay, self._gates = list(targets), delay, gates
        self._connections: list[Connection] = []
        self._listening: tuple[socket.socket, threading.Thread] | None = None
        self.listen()

    def listen(self) -> None:
        if not self._listening:
            listener = socket.create_server(("127.0.0.1", self._port))
            acceptor = threading.Thread(target=self._accept, args=(listener,), daemon=True)
            acceptor.start()
            self._listening = listener, acceptor

    def refuse(self) -> None:
        """Refuses new connections until listen(), as the port of a dead process does."""
        if self._listening:
            listener, acceptor = self._listening
            self._listening = None
            listener.shutdown(socket.SHUT_RDWR)
            acceptor.join()
            listener.close()

    def reset_connections(self) -> None:
        for connection in list(self._connections):
            connection.reset()

    def _accept(self, listener: socket.socket) -> None:
        while True:
            try:
                near, (_, port) = listener.accept()
            except OSError:
                return
            if far := self._connect():
                self._connections = [each for each in self._connections if each.is_open]
                self._connections.append(Connection(near, far, self._delay, self._gates(port)))
            else:
                near.close()

    def _connect(self) -> socket.socket | None:
        for _ in range(len(self._targets)):
            self._targets.append(self._targets.pop(0))
            host, port = self._targets[-1].split(":")
            with suppress(OSError):
                return socket.create_connection((host, int(port)))
        return None
