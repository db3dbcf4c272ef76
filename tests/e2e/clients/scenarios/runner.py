"""Runs the steps of a scenario with one client against real nodes."""
import json
from collections.abc import Callable

from adapters import Adapter
from harness import Failure, Json, wait_until
from nodes import Nodes
from relay import FAULTS, Relay, Rule, Rules
from table import split_action

CALLS = {"sql", "key", "script", "begin", "commit", "rollback", "autocommit", "close"}
CALLS_WITH_STATEMENTS = {"transaction", "retry", "batch"}
NODE_VERBS = {"kill", "stop", "freeze", "heal", "restart", "setting", "other", "committed",
              "foreign", "abort", "rival", "lock", "unlock", "depose", "thaw", "compete"}
RELAY_VERBS = {"on", "redirect", "hide"}
# /statements shows only the first statement of a transaction, so a later one is seen by its work.
TICKS_OF_A_RUNNING_STATEMENT = 5
# No timeout is reached on a busy machine, unless a scenario sets it.
OPTIONS = {"timeout": 60, "node_timeout": 60, "foreign_keys": False, "implicit_begin": False,
           "stranger_first": False, "prefer_first": False, "addresses": "all"}


class Runner:
    """Has a method do_VERB for each step that is neither a plain call nor one of NODE_VERBS."""

    def __init__(self, adapter: Adapter, nodes: Nodes, verbs: set[str], patience: float) -> None:
        self._adapter, self._nodes, self._patience = adapter, nodes, patience
        self._rules = Rules()
        # Without relays, a dead node refuses connections, which clients treat specially.
        self._relays = [Relay(node.http, self._rules) for node in nodes.cluster
                        if verbs & RELAY_VERBS]
        self._is_connected = False
        self._listed: list[int] = []  # The nodes of the client's addresses.
        self._shown: Json = {}
        self._marked_index = 0

    def run(self, action: str) -> Json:
        verb, argument = split_action(action)
        if verb in CALLS | CALLS_WITH_STATEMENTS:
            self.do_start(action)
            reply = self._adapter.receive()
            if "no such table" in reply.get("message", ""):
                self._rules.drop_described()
            return reply
        if verb in NODE_VERBS:
            return {"value": getattr(self._nodes, verb)(argument)}
        method: Callable[[str], Json | None] = getattr(self, f"do_{verb}")
        return method(argument) or {"value": None}

    def check_end(self) -> None:
        """Checks that every fault has happened, and that the client has left nothing running."""
        for rule in self._rules.pending:
            if not rule.has_matched:
                raise Failure(f"no request contained {rule.text.decode()!r}")
        if self._rules.failures:
            raise self._rules.failures[0]
        self._nodes.end_rivals()
        if len(self._nodes.cluster.nodes) == 1:
            self._nodes.heal()
            self.do_await("idle")
        self.run("close")

    def close(self) -> None:
        for relay in self._relays:
            relay.close()

    def do_connect(self, text: str) -> Json:
        given = {name: json.loads(value)
                 for name, value in (option.split("=") for option in text.split())}
        if unknown := given.keys() - OPTIONS.keys():
            raise ValueError(f"connect has no options {sorted(unknown)}")
        options: Json = OPTIONS | given
        self._listed = self._nodes.in_order(options["addresses"])
        every = [relay.http for relay in self._relays] or [
            node.http for node in self._nodes.cluster]
        addresses = [every[number - 1] for number in self._listed]
        if options.pop("stranger_first"):
            addresses.insert(0, self._nodes.stranger().http)
        self._is_connected = True
        self._adapter.send("connect", options | {"addresses": ",".join(addresses)})
        return self._adapter.receive()

    def do_start(self, action: str) -> None:
        if not self._is_connected and "value" not in (reply := self.do_connect("")):
            raise Failure(f"the client did not connect: {reply}")
        verb, argument = split_action(action)
        self._adapter.send(verb, argument.split("; ") if verb in CALLS_WITH_STATEMENTS
                           else argument)

    def do_finish(self, _: str) -> Json:
        return self._adapter.receive()

    def do_cancel(self, _: str) -> Json:
        self._adapter.cancel()
        return self._adapter.receive()

    def do_await(self, state: str) -> None:
        nodes, ticks = self._nodes, self._nodes.cpu_ticks()
        conditions: dict[str, Callable[[], bool]] = {
            "idle": lambda: not nodes.statements(),
            "running": lambda: nodes.cpu_ticks() >= ticks + TICKS_OF_A_RUNNING_STATEMENT,
            "waiting": nodes.is_waiting,
            "unqueued": lambda: not nodes.is_waiting(),
            "written": lambda: not nodes.has_rivals(),
            "fault": lambda: all(rule.has_acted for rule in self._rules.pending)}
        wait_until(conditions[state], f"the state {state!r}", self._patience)

    def do_show(self, sql: str) -> Json:
        self._shown = self.run(sql)
        return self._shown

    def do_shown(self, action: str) -> None:
        if (reply := self.run(action)) != self._shown:
            raise Failure(f"the client was shown {self._shown}, but now it is {reply}")

    def do_owner(self, _: str) -> Json:
        return {"value": self._listed.index(self._nodes.owner()) + 1}

    def do_entries(self, _: str) -> Json:
        before = self._marked_index
        self._marked_index = self._nodes.node.status("store.raft.last_log_index")
        return {"value": self._marked_index - before}

    def do_reuse(self, _: str) -> Json:
        request = {"requests": [{"type": "execute", "stmt": {"sql": "DELETE FROM stock WHERE 0"}},
                                {"type": "close"}]}
        key = {"Idempotency-Key": self._rules.pending[0].key.decode()}
        body = json.loads(self._nodes.node.request("/v3/pipeline", request, key)[1])
        error = body["results"][0].get("error") if "results" in body else body
        return {"kind": "error", **error} if error else {"value": None}

    def do_on(self, text: str) -> None:
        trigger, _, effect = text.partition(": ")
        fault, *actions = effect.split(", then ")
        if fault not in FAULTS:
            raise ValueError(f"the fault {fault!r} is not one of {FAULTS}")

        def act() -> None:
            for action in actions:
                self.run(action)
        self._rules.pending.append(Rule(trigger.removeprefix("every ").encode(), fault, act,
                                        trigger.startswith("every ")))

    def do_deliver(self, _: str) -> None:
        self._rules.deliver()

    def do_redirect(self, target: str) -> None:
        for relay, node in zip(self._relays, self._nodes.cluster):
            relay.redirect((self._nodes.stranger() if target == "stranger" else node).http)

    def do_hide(self, what: str) -> None:
        if what == "reasons":
            self._rules.hides_reasons = True
        else:
            self._rules.hides_messages = True

    def do_drop(self, _: str) -> None:
        self._rules.dropped_keys |= self._rules.keys
