"""Makes scenarios from random steps. Their expected results are those of sqlite3 on a file."""
import json
import random
import re
import tempfile
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

from harness import Json
from reference import Reference
from table import Scenario, parse_step, split_action

FAULTS = ["lose request", "lose response", "bad gateway"]
FIRST_NUMBER = 7001001  # No baton or key is likely to contain such a number.


def draw_actions(pools: Json, dice: random.Random) -> Iterator[str]:
    numbers = iter(range(FIRST_NUMBER, 2 * FIRST_NUMBER))

    def draw(pool: str) -> str:
        text = re.sub(r"\$statement", lambda _: str(dice.choice(pools["statements"])),
                      str(dice.choice(pools[pool])))
        return re.sub(r"\$number", lambda _: str(next(numbers)), text)

    for _ in range(pools["length"]):
        if dice.random() < 0.2:
            yield "begin"
            yield from (draw("statements") for _ in range(dice.randint(1, 4)))
            # SQLite leaves a transaction open if its commit fails.
            yield from dice.choice([["commit", "rollback"], ["rollback"]])
            continue
        call = draw("calls")
        verb, text = split_action(call)
        begins = verb in ("transaction", "batch")
        # Only a call's first statement is sure to be sent. The loss of a transaction's first
        # response could leave the writer held until the idle timeout.
        if (number := re.match(r"[^;]*?(\d{7})", text)) and dice.random() < 0.5:
            yield f"on {number[1]}: {dice.choice(FAULTS[:1] if begins else FAULTS)}"
        yield call
    yield from pools["checks"]


def with_expectation(action: str, reference: Reference) -> str:
    verb, _ = split_action(action)
    if verb == "on":
        return action
    reply = reference.run(action)
    if "value" not in reply:
        return f"{action} -> {reply['code']}"
    return f"{action} -> {json.dumps(reply['value'])}" if verb in ("sql", "committed") else action


def generate(pools: Json, schema: list[str], seeds: range) -> Iterator[Scenario]:
    with tempfile.TemporaryDirectory(prefix="lockstep-ci.") as scratch:
        for seed in seeds:
            with closing(Reference(Path(scratch) / f"{seed}.db", schema)) as reference:
                steps = [parse_step(with_expectation(action, reference))
                         for action in draw_actions(pools, random.Random(seed))]
            yield Scenario(f"generated, seed {seed}", steps, 1, False, frozenset())
