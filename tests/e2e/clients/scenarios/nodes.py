"""The nodes that one client uses, and the steps that act on them. They outlast a scenario."""
import signal
import threading
from contextlib import suppress
from pathlib import Path

from harness import Cluster, Failure, Json, Node, wait_until
from hrana import Stream

# With this idle timeout, a transaction that a client leaves open fails its scenario.
FLAGS = ["-transaction-idle-timeout=10m"]
# A client may be unable to reach its transaction on a failed node.
CLUSTER_FLAGS = ["-transaction-idle-timeout=2s", "-raft-heartbeat-timeout=500ms"]
TABLES = "SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT LIKE 'sqlite%'"


def load_schema(node: Node, schema: list[str]) -> bool:
    """Returns false if that has failed, as it can during an election."""
    if isinstance(tables := node.rows(TABLES), str):
        return False
    try:
        node.execute(*(f"DROP TABLE {name}" for name, in tables), *schema)
    except Failure:
        return False
    return True


class Nodes:
    def __init__(self, folder: Path, size: int, schema: list[str], patience: float,
                 flags: str) -> None:
        self._schema, self._patience = schema, patience
        self.cluster = Cluster(folder, *(FLAGS if size == 1 else CLUSTER_FLAGS), *flags.split(),
                               size=size)
        self._stranger = Node(folder / "stranger")
        self._frozen: list[Node] = []
        self._settings: list[str] = []
        self._last_owner = 1
        self._rivals: list[threading.Thread] = []
        self._has_flags = self._has_used_stranger = False
        self._is_over = threading.Event()

    def close(self) -> None:
        self.cluster.kill()
        self._stranger.kill()

    def reset(self, after_failure: bool) -> None:
        """After a failure the nodes are restarted, because they may still run a statement."""
        self._is_over.set()
        if self._has_flags or after_failure:
            self.cluster.kill()
        self._has_flags = self._has_used_stranger = False
        self._is_over = threading.Event()
        self.heal()
        while self._settings:
            self.node.call("/settings", {self._settings.pop(): False})
        wait_until(lambda: load_schema(self.node, self._schema), "the schema")

    def await_version(self, version: int) -> None:
        """A new cluster raises its version a moment after it has started."""
        for node in list(self.cluster) if version else []:
            node.wait_until(lambda: int(node.status("store.settings.cluster_version")) >= version,
                            f"cluster version {version}")

    def in_order(self, order: str) -> list[int]:
        """Returns the nodes that the client lists: `all`, the `followers`, or the `leader_last`."""
        numbers = list(self.cluster.nodes)
        if order == "all":
            return numbers
        numbers.remove(leader := self.cluster.leader())
        return {"followers": numbers, "leader_last": [*numbers, leader]}[order]

    @property
    def node(self) -> Node:
        """A node that responds."""
        return next(node for node in self.cluster if node.is_running() and node not in self._frozen)

    def stranger(self) -> Node:
        """Returns the only node of another cluster with the same schema."""
        if not self._stranger.is_running():
            self._stranger.start().ready()
        if not self._has_used_stranger:
            self._has_used_stranger = True
            wait_until(lambda: load_schema(self._stranger, self._schema), "the schema")
        return self._stranger

    def _find(self, role: str) -> Node:
        if role == "last":
            return self._after(self.owner(), -1)
        if role == "owner":
            return self.cluster[self.owner()]
        return self.cluster[{"leader": self.cluster.leader(), "node": 1}[role]]

    def _after(self, number: int, steps: int) -> Node:
        return self.cluster[(number - 1 + steps) % len(self.cluster.nodes) + 1]

    def owner(self) -> int:
        """Returns the node that has the stream of the only open transaction."""
        def find() -> int:
            found = [number for number in self.cluster.running()
                     if self.cluster[number] not in self._frozen
                     and self.cluster[number].metric("lockstep_transactions_open")]
            return found[0] if len(found) == 1 else 0
        self._last_owner = wait_until(find, "one open transaction", self._patience)
        return self._last_owner

    def kill(self, role: str) -> None:
        for node in list(self.cluster) if role == "all" else [self._find(role)]:
            node.kill()

    def stop(self, role: str) -> None:
        self._find(role).stop()

    def freeze(self, role: str) -> None:
        self._frozen.append(self._find(role))
        self._frozen[-1].send_signal(signal.SIGSTOP)

    def depose(self, role: str) -> None:
        old = self._find(role)
        wait_until(lambda: old.request("/leader?wait=true", method="POST")[0] == 200
                   and self._find(role) is not old, "another leader")

    def thaw(self, _: str = "") -> None:
        while self._frozen:
            self._frozen.pop().send_signal(signal.SIGCONT)

    def heal(self, _: str = "") -> None:
        self.thaw()
        if stopped := set(self.cluster.nodes) - set(self.cluster.running()):
            self.cluster.start(*stopped)

    def restart(self, flags: str) -> None:
        self._has_flags |= bool(flags)
        self.cluster[1].start(*FLAGS, *flags.split()).ready()

    def setting(self, name: str) -> None:
        self._settings.append(name)
        self.node.call("/settings", {name: True})

    def other(self, sql: str) -> None:
        self.node.execute(sql)

    def committed(self, sql: str) -> object:
        def read() -> list[object]:
            rows = self.node.rows(sql)
            return [] if isinstance(rows, str) else [rows]
        return wait_until(read, f"a result of {sql}", self._patience)[0]

    def foreign(self, sql: str) -> object:
        return self.stranger().rows(sql)

    def statements(self) -> list[Json]:
        """The leader's running and waiting statements, and the transaction that has the writer."""
        listed: list[Json] = self.node.json("/statements")["statements"]
        return listed

    def cpu_ticks(self) -> int:
        process = self.node.process
        assert process
        return int(Path(f"/proc/{process.pid}/stat").read_text().split()[13])

    def is_waiting(self) -> bool:
        return any(each["state"] == "waiting" for each in self.statements())

    def abort(self, _: str) -> None:
        holder, = self.statements()
        self.node.call(f"/statements/{holder['id']}", method="DELETE")

    def lock(self, _: str) -> None:
        self._holder = Stream(self.node)
        self._holder.run("BEGIN EXCLUSIVE")

    def unlock(self, _: str) -> None:
        self._holder.run("ROLLBACK")

    def rival(self, sql: str) -> None:
        """Starts a transaction that commits `sql` once another write waits for it.

        Returns when it has the writer or waits for it. So it commits between the reads and the
        first write of the request that follows, unless that request has locked first.
        """
        node, is_over, has_written = self.node, self._is_over, threading.Event()

        def compete() -> None:
            stream = Stream(node)
            try:
                stream.run("BEGIN EXCLUSIVE", sql)
                has_written.set()
                while not is_over.wait(0.02) and not self.is_waiting():
                    pass
                stream.run("COMMIT")
            except Exception:
                if not is_over.is_set():  # Otherwise the node may have been killed.
                    raise
        self._rivals.append(threading.Thread(target=compete, daemon=True))
        self._rivals[-1].start()
        wait_until(lambda: has_written.wait(0.02) or (
            len(self.statements()) > 1 and not has_written.is_set() and self.is_waiting()),
            "the rival", self._patience)

    def compete(self, sql: str) -> None:
        """Starts to send `sql` until it succeeds, so running it twice must do no harm."""
        # A claim goes to the first of the nodes after its owner that the client lists.
        node, is_over = self._after(self._last_owner, 1), self._is_over
        if not self._frozen and node is self._find("leader"):
            node = self._after(self._last_owner, 2)

        def write() -> None:
            while not is_over.is_set():
                with suppress(Failure):
                    node.execute(sql)
                    return
                is_over.wait(0.02)
        self._rivals.append(threading.Thread(target=write, daemon=True))
        self._rivals[-1].start()

    def has_rivals(self) -> bool:
        return any(each.is_alive() for each in self._rivals)

    def end_rivals(self) -> None:
        self._is_over.set()
        while self._rivals:
            self._rivals.pop().join(self._patience)
