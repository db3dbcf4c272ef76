"""Runs one generated scenario through an adapter, as an application of `lockstep-sim test`.

usage: simulated_application.py ADAPTER...
The simulator makes the faults. Each call also runs with sqlite3 on a file, and must give the same
result. Only a call in a transaction without a retry function may fail with a retryable error.
"""
import os
import random
import sys
import tempfile
import tomllib
from contextlib import closing
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[3] / "support"))
from adapters import HERE, Adapter  # noqa: E402
from generator import draw_actions  # noqa: E402
from harness import TIMEOUT, Json  # noqa: E402
from reference import Reference  # noqa: E402
from table import split_action  # noqa: E402

RETRIED = ("transaction", "batch")


def call(adapter: Adapter, action: str) -> Json:
    verb, argument = split_action(action.removeprefix("committed "))
    adapter.send(verb, argument.split("; ") if verb in RETRIED else argument)
    return adapter.receive()


def compare(adapter: Adapter, reference: Reference, actions: list[str]) -> None:
    is_open = is_lost = False
    for action in actions:
        verb, argument = split_action(action)
        # The PRAGMAs of a failed attempt would rightly change the next one.
        if verb == "on" or (verb in RETRIED and "pragma" in argument.lower()):
            continue
        if is_lost and verb not in ("commit", "rollback"):
            continue
        reply = call(adapter, "rollback" if is_lost else action)
        print(action, "->", reply)
        if is_lost or (is_open and reply.get("kind") == "retryable"):
            reference.run("rollback")
            is_lost = verb not in ("commit", "rollback")
            if verb == "commit":
                call(adapter, "rollback")
        else:
            expected = reference.run(action)
            if reply.get("code") != expected.get("code") or (
                    verb in ("sql", "committed") and reply.get("value") != expected.get("value")):
                sys.exit(f"{action} gave {reply}, and with sqlite3 {expected}")
        is_open = verb == "begin" or (is_open and verb != "rollback" and not (
            verb == "commit" and "value" in reply))


def main() -> None:
    table = tomllib.loads((HERE / "scenarios.toml").read_text())
    actions = draw_actions(table["generated"], random.Random(int(os.environ["LOCKSTEP_SIM_SEED"])))
    adapter = Adapter(list(sys.argv[1:]), TIMEOUT)
    adapter.send("connect", {"addresses": os.environ["LOCKSTEP_URLS"], "timeout": TIMEOUT,
                             "node_timeout": TIMEOUT, "foreign_keys": False,
                             "implicit_begin": False, "prefer_first": False})
    try:
        for reply in adapter.receive(), call(adapter, f"transaction {'; '.join(table['schema'])}"):
            if "value" not in reply:
                sys.exit(f"the schema was not created: {reply}")
        with tempfile.TemporaryDirectory(prefix="lockstep-ci.") as scratch:
            with closing(Reference(Path(scratch) / "plain.db", table["schema"])) as reference:
                compare(adapter, reference, list(actions))
    finally:
        adapter.kill()


if __name__ == "__main__":
    main()
