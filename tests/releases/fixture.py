"""Reads a fixture's expected.json, and refuses keys that check_data.py would not check."""
import json
from pathlib import Path
from typing import Any

from harness import Failure

# The keys of each item of the lists that expected.json can have.
ITEM_KEYS = {
    "queries": {"sql", "rows"},
    "repeated_writes": {"target", "headers", "body", "answer"},
    "feeds": {"position", "events", "status"},
    "restores": {"about", "source", "arguments", "sha256"},
    "afterwards": {"about", "target", "headers", "body", "status", "contains"},
    "commands": {"about", "command", "exit_code", "contains", "waits"},
}
DESCRIPTIONS = {"about", "written_by", "before_the_stop"}
KEYS_WITHOUT_NODES = {*DESCRIPTIONS, "flags", "commands"}
KEYS = {*KEYS_WITHOUT_NODES, *ITEM_KEYS, "voters", "status"}


def read_expected(fixture: Path) -> dict[str, Any]:
    expected: dict[str, Any] = json.loads((fixture / "expected.json").read_text())
    unknown = expected.keys() - KEYS
    for name, keys in ITEM_KEYS.items():
        unknown |= {f"{name}[].{key}" for item in expected.get(name, [])
                    for key in item.keys() - keys}
    if unknown:
        raise Failure(f"expected.json has unknown keys: {', '.join(sorted(unknown))}. "
                      "Correct them, or add their checks to check_data.py.")
    if not expected["flags"] and (expected.keys() - KEYS_WITHOUT_NODES
                                  or not expected.get("commands")):
        raise Failure("expected.json has empty flags, so it must have commands and no other check")
    return expected


def addresses_of(expected: dict[str, Any]) -> set[str]:
    """Returns the addresses on which the fixture's nodes and commands listen."""
    lines = [*expected["flags"].values(),
             *(each["command"] for each in expected.get("commands", []))]
    return {value for line in lines for flag, value in zip(line, line[1:])
            if flag in ("-http-addr", "-raft-addr")}
