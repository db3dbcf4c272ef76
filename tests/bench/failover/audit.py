"""The schema of the failover benchmark, and the check of its data against the workers' events.

A transaction that succeeded must be stored once, with the values that it returned. One that failed
must have left nothing, and one with an unknown outcome must be stored whole or not at all.
"""
from collections import Counter
from collections.abc import Sequence
from itertools import pairwise
from typing import Any

from harness import Failure, Node
from workers import Event

SCHEMA = (
    "CREATE TABLE orders(id INTEGER PRIMARY KEY AUTOINCREMENT, token TEXT,"
    " made TEXT DEFAULT (strftime('%Y-%m-%d %H:%M:%f')), code TEXT DEFAULT (hex(randomblob(8))))",
    "CREATE TABLE jobs(id INTEGER PRIMARY KEY, order_id REFERENCES orders, token TEXT)",
    "CREATE TABLE counters(name TEXT PRIMARY KEY, n)",
    "INSERT INTO counters VALUES ('shared', 0), ('deferred', 0), ('fixed', 0)",
    "CREATE TABLE queue(id INTEGER PRIMARY KEY)",
    "CREATE TABLE probes AS SELECT 0 AS n",
)
WITH_JOB = ("insert", "stamped")
COUNTER_OF = {"counter": "shared", "contended": "shared", "blind": "shared", "deferred": "deferred"}


def rows(node: Node, sql: str) -> list[list[Any]]:
    result = node.rows(sql)
    if isinstance(result, str):
        raise Failure(f"{sql} failed on node {node.name}: {result}")
    return list(result)


def damage(node: Node, events: Sequence[Event]) -> dict[str, int]:
    """Counts each kind of wrong data. The result is empty if the data is right."""
    orders = rows(node, "SELECT token, id, made, code FROM orders ORDER BY id")
    stored = {row[0]: row[1:] for row in orders}
    done = [event for event in events if event.error is None]
    unknown = [event for event in events if event.is_unknown]
    committed = done + [event for event in unknown if event.token in stored]
    jobs = Counter(tuple(row) for row in rows(node, "SELECT token, order_id FROM jobs"))
    jobs.subtract((event.token, *event.order[:1]) for event in committed if event.shape in WITH_JOB)
    counted = Counter(COUNTER_OF.get(event.shape) for event in committed)
    # The shape `blind` inserts no order that would show whether it has committed.
    doubtful = Counter(COUNTER_OF[event.shape] for event in unknown if event.shape == "blind")
    found = {
        "orders stored twice": len(orders) - len(stored),
        "orders lost, or not as returned": sum(
            stored.get(event.token, [])[:len(event.order)] != list(event.order) for event in done),
        "orders of failed transactions": len(stored.keys() - {event.token for event in committed}),
        "jobs missing or extra": sum(abs(count) for count in jobs.values()),
        "counters with lost or doubled updates": sum(
            not 0 <= value - counted[name] <= doubtful[name]
            for name, value in rows(node, "SELECT name, n FROM counters")),
        "keys or times out of order": sum(
            second[1] != first[1] + 1 or second[2] < first[2]
            for first, second in pairwise(orders)),
        "random values stored twice": len(orders) - len({row[3] for row in orders}),
        "torn snapshots": sum(event.is_torn for event in events),
    }
    return {kind: count for kind, count in found.items() if count}
