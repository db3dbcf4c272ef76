"""Three nodes with the relays that a scenario needs, and the faults that it can inject."""
import os
import signal
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from harness import TIMEOUT, Cluster, Node
from relay import Relay
from scenarios import Scenario


def has_socket(node: Node, inodes: set[str]) -> bool:
    if not node.process:
        return False
    with suppress(FileNotFoundError):
        for descriptor in list(Path(f"/proc/{node.process.pid}/fd").iterdir()):
            with suppress(OSError):
                if os.readlink(descriptor) in inodes:
                    return True
    return False


class Testbed:
    """Nothing runs before cluster.start(), and close() ends the nodes."""

    def __init__(self, folder: Path, binaries: Path, scenario: Scenario) -> None:
        self.scenario = scenario
        self.cluster = Cluster(folder, binaries=binaries)
        self._relays: dict[Node, Relay] = {}
        self._connected = {node: threading.Event() for node in self.cluster}
        for event in self._connected.values():
            event.set()
        self._shared_relays: list[Relay] = []
        if scenario.route == "relays":
            self._relays = {node: Relay([node.http], scenario.round_trip / 2)
                            for node in self.cluster}
        elif scenario.route == "balancer":
            self._shared_relays.append(Relay([node.http for node in self.cluster]))
        if scenario.fault == "partition":
            self._relay_peers()

    def close(self) -> None:
        for relay in [*self._relays.values(), *self._shared_relays]:
            relay.refuse()
        self.cluster.kill()

    def _relay_peers(self) -> None:
        relays = {node: self._peer_relay(node) for node in self.cluster}
        self._shared_relays += relays.values()
        for node, relay in relays.items():
            node.flags[node.flags.index("-join") + 1] = ",".join(
                each.address for each in relays.values())
            node.flags += ["-raft-adv-addr", relay.address]

    def _peer_relay(self, target: Node) -> Relay:
        def gates(port: int) -> list[threading.Event]:
            # All nodes connect from one address, so only the socket's owner tells them apart.
            rows = map(str.split, Path("/proc/net/tcp").read_text().splitlines())
            inodes = {f"socket:[{row[9]}]" for row in rows if row[1].endswith(f":{port:04X}")}
            return [self._connected[node] for node in self.cluster
                    if node is target or has_socket(node, inodes)]
        return Relay([target.raft], gates=gates)

    def roles(self) -> list[Node]:
        """Waits until all nodes are ready and agree, and returns them with the leader first."""
        for node in self.cluster:
            node.ready()
        leader = self.cluster[self.cluster.leader()]
        return [leader, *(node for node in self.cluster if node is not leader)]

    def addresses(self, roles: list[Node]) -> str:
        """The list that clients get. A client that finds no leader in it uses the first node."""
        match self.scenario.route:
            case "followers":
                return ",".join(node.http for node in roles[1:])
            case "relays":
                return ",".join(relay.address for relay in self._relays.values())
            case "balancer":
                return self._shared_relays[0].address
        return ",".join(node.http for node in self.cluster)

    @contextmanager
    def fault(self, roles: list[Node]) -> Iterator[float]:
        """Injects the fault, and yields the seconds until a healthy node has committed a write.

        The fault lasts until the context ends.
        """
        victim = roles[1 if self.scenario.route == "followers" else 0]
        began = time.monotonic()
        self._inject(victim)
        self._write(roles[2])
        yield time.monotonic() - began
        self._heal(victim)

    def _inject(self, victim: Node) -> None:
        match self.scenario.fault:
            case "kill":
                if victim in self._relays:
                    self._relays[victim].refuse()
                victim.kill()
            case "reset":
                for relay in self._relays.values():
                    relay.reset_connections()
            case "freeze":
                victim.send_signal(signal.SIGSTOP)
            case "partition":
                self._connected[victim].clear()

    def _heal(self, victim: Node) -> None:
        match self.scenario.fault:
            case "kill":
                victim.start()
                if victim in self._relays:
                    self._relays[victim].listen()
            case "freeze":
                victim.send_signal(signal.SIGCONT)
            case "partition":
                self._connected[victim].set()
        if self.scenario.fault in ("freeze", "partition"):
            # The node may still begin a transaction whose client has left. While that held the
            # writer, the next round would have no transaction that could fail.
            time.sleep(0.5)
            self._write(self.roles()[0])

    @staticmethod
    def _write(node: Node) -> None:
        # The pauses are shorter than those of wait_until, because this wait is a measurement.
        deadline = time.monotonic() + TIMEOUT
        while "rows_affected" not in node.request(
                "/db/execute", ["UPDATE probes SET n = n + 1"])[1]:
            if time.monotonic() > deadline:
                raise node.failure("took no write after the fault")
            time.sleep(0.005)
