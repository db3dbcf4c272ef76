"""Reads scenarios.toml, whose first comment describes the format."""
import itertools
import json
import re
import tomllib
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from string import Template
from typing import Any

from harness import Json

CLIENTS = ("python", "aio", "go", "typescript", "cpp", "library")
REFERENCE = "sqlite3"
KINDS = {"error", "retryable", "unknown", "cancelled"}
KEYS = {"name", "steps", "each", "nodes", "flags", "new_server", "cluster_version", "differs",
        "skips"}
TIMES = re.compile(r"(?:(\d+) times )?(.*)")
FILLER = re.compile(r"<(\d+) quotes>")
LINE = re.compile(r"(?:\[(?P<negated>not )?(?P<clients>[a-z ]+)\] +)?"
                  r"(?P<action>.+?)(?: +-> (?P<expected>.+))?")


def split_action(action: str) -> tuple[str, str]:
    """Returns the verb and its argument. SQL has the verb "sql"."""
    verb, _, argument = action.strip().partition(" ")
    return (verb, argument) if verb.islower() else ("sql", action.strip())


def matches(reply: Json, expected: str) -> bool:
    """`reply` has a `value`, or else the `kind`, `code` and `message` of an error."""
    if expected == "ok":
        return "value" in reply
    if not expected[0].isalpha():
        return "value" in reply and reply["value"] == json.loads(expected)
    if "value" in reply:
        return False
    if expected == "fails":
        return True
    head, _, text = expected.partition(": ")
    words = set(head.split())
    if not words & KINDS:
        words.add("error")
    return words <= {reply["kind"], reply["code"]} and text in reply["message"]


@dataclass(frozen=True)
class Step:
    line: str
    action: str
    expected: str
    named: frozenset[str]
    is_negated: bool

    def applies_to(self, client: str) -> bool:
        return not self.named or (client in self.named) != self.is_negated

    def accepts(self, reply: Json) -> bool:
        return any(matches(reply, each) for each in self.expected.split(" | "))


@dataclass(frozen=True)
class Scenario:
    name: str
    steps: list[Step]
    nodes: int
    new_server: bool
    skips: frozenset[str]
    flags: str = ""
    cluster_version: int = 0

    def steps_of(self, client: str) -> list[Step]:
        return [step for step in self.steps if step.applies_to(client)]

    def verbs_of(self, client: str) -> set[str]:
        return {split_action(step.action)[0] for step in self.steps_of(client)}


def parse_step(line: str) -> Step:
    found = LINE.fullmatch(line)
    assert found
    action = FILLER.sub(lambda count: '"' * int(count[1]), found["action"])
    return Step(line, action, found["expected"] or "ok",
                frozenset((found["clients"] or "").split()), bool(found["negated"]))


def parse_steps(line: str) -> list[Step]:
    found = TIMES.fullmatch(line)
    assert found
    return [parse_step(found[2])] * int(found[1] or 1)


def clients_with_reason(reasons: dict[str, str]) -> frozenset[str]:
    return frozenset(name for names, why in reasons.items() if why for name in names.split())


def expand(entry: Json, terms: dict[str, str]) -> Iterator[Scenario]:
    """Yields a scenario for each combination of the values in `each`."""
    name = entry["name"]
    if unknown := set(entry) - KEYS:
        raise ValueError(f"scenario {name!r} has the unknown keys {sorted(unknown)}")
    differs, skips = (clients_with_reason(entry.get(key, {})) for key in ("differs", "skips"))
    if unknown := set(differs | skips) - set(CLIENTS):
        raise ValueError(f"scenario {name!r} names the unknown clients {sorted(unknown)}")
    choices = [[value if isinstance(value, dict) else {key: value} for value in values]
               for key, values in entry.get("each", {}).items()]
    for combination in itertools.product(*choices):
        values = {key: value for choice in combination for key, value in choice.items()}
        text = Template(Template(entry["steps"]).safe_substitute(values)).substitute(terms)
        lines = [line.strip() for line in text.splitlines()]
        steps = [step for line in lines if line and not line.startswith("#")
                 for step in parse_steps(line)]
        if (named := {client for step in steps for client in step.named}) != differs:
            raise ValueError(f"scenario {name!r} has steps for {sorted(named)}, but `differs` "
                             f"gives reasons for {sorted(differs)}")
        labels = ", ".join(filter(None, (next(iter(each.values())) for each in combination)))
        yield Scenario(f"{name} ({labels})" if labels else name, steps, entry.get("nodes", 1),
                       entry.get("new_server", False), skips, entry.get("flags", ""),
                       entry.get("cluster_version", 0))


def read_table(path: Path) -> tuple[list[str], list[Scenario], Json]:
    """Returns the statements that create the schema, the scenarios, and the generator's input."""
    table: dict[str, Any] = tomllib.loads(path.read_text())
    scenarios = [each for entry in table["scenario"] for each in expand(entry, table["terms"])]
    return table["schema"], scenarios, table["generated"]
