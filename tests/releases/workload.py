"""The writes that record.py puts into a release's fixtures, and the queries that read them back."""
import json
import sqlite3
from contextlib import closing

from support import request
from harness import Failure
from hrana import Stream, execute

SCHEMA = [
    "CREATE TABLE people(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT, score REAL, photo BLOB)",
    "CREATE INDEX by_score ON people(round(score, 2))",
    "CREATE TABLE pets(owner REFERENCES people ON DELETE CASCADE, name)",
    "CREATE TABLE journal(person, at, token)",
    "CREATE TRIGGER noted AFTER INSERT ON people BEGIN"
    " INSERT INTO journal VALUES(new.id, datetime('now'), random()); END",
    "CREATE TABLE pairs(k TEXT PRIMARY KEY, v) WITHOUT ROWID",
    "CREATE VIRTUAL TABLE pages USING fts5(body)",
    "CREATE VIRTUAL TABLE places USING rtree(id, x0, x1)",
    "CREATE TABLE numbers(total, logarithm, as_text)",
    "CREATE TABLE tokens(t)",
    "CREATE TABLE later(note TEXT)",
    "CREATE TABLE accounts AS SELECT 1000 AS balance UNION ALL SELECT 1000",
    "CREATE TABLE large(i INTEGER PRIMARY KEY, t TEXT)",
    "PRAGMA user_version = 7",
]
QUERIES = [
    "SELECT type, name, tbl_name, sql FROM sqlite_master"
    " WHERE name NOT LIKE 'sqlite_lockstep%' ORDER BY name",
    *(f"SELECT rowid, * FROM {table} ORDER BY rowid"
      for table in ["people", "pets", "journal", "places", "numbers", "tokens", "accounts",
                    "loaded", "sqlite_sequence"]),
    "SELECT count(*), sum(i), sum(t = printf('%04000d', i)) FROM large",
    "SELECT * FROM pairs ORDER BY k",
    "SELECT rowid, body FROM pages('step') ORDER BY rowid",
    "SELECT * FROM sqlite_stat1 ORDER BY tbl, idx",
    "PRAGMA user_version",
    "PRAGMA integrity_check",
]
STEPS = 30


def statements_of(step):
    """The writes of one step. The effect of those on `numbers` depends on the SQLite version."""
    return [
        ["INSERT INTO people VALUES(NULL, ?, ?, randomblob(16))", f"Zoë {step}", step / 7],
        ["INSERT INTO pets VALUES(last_insert_rowid(), ?)", f"pet {step}"],
        ["INSERT INTO pairs VALUES(?, 1) ON CONFLICT DO UPDATE SET v = v + 1", f"k{step % 7}"],
        ["INSERT INTO pages VALUES(?)", f"step {step} of the workload"],
        ["INSERT INTO places VALUES(NULL, ?, ?)", step, step + 1.5],
        "INSERT INTO numbers SELECT sum(score), log10(max(score) + 3), avg(score) || ''"
        " FROM people",
        ["DELETE FROM people WHERE id = ?", step - 3] if step % 5 == 0 else "ANALYZE people",
    ]


def large_write(megabytes):
    """A transaction that takes several log entries."""
    return ("WITH RECURSIVE n(k) AS (SELECT coalesce(max(i), 0) + 1 FROM large UNION ALL"
            f" SELECT k + 1 FROM n LIMIT {megabytes * 256})"
            " INSERT INTO large SELECT k, printf('%04000d', k) FROM n")


def write(node, body, key=None, target="/db/execute", succeeds=True):
    """Sends a write and returns it with its response, in the form of expected.json."""
    headers = {"Idempotency-Key": key} if key else {}
    status, response = request(node, "POST", target, body, headers)
    if status != 200 or ('"error"' not in json.dumps(response)) != succeeds:
        raise Failure(f"{body} returned {status} {response}")
    return {"target": target, "headers": headers, "body": body, "answer": response}


def load_file(node):
    file = node.data.with_name("load.sqlite")
    with closing(sqlite3.connect(file)) as database:
        database.executescript("CREATE TABLE loaded(v); INSERT INTO loaded VALUES('from a file')")
    node.call("/db/load", file.read_bytes(), {"Content-Type": "application/octet-stream"})


def transfer(node, amount):
    """Commits an interactive transaction with an idempotency key."""
    stream = Stream(node)
    stream.run("BEGIN", f"UPDATE accounts SET balance = balance - {amount} WHERE rowid = 1")
    last = [execute(f"UPDATE accounts SET balance = balance + {amount} WHERE rowid = 2"
                    " RETURNING balance"), execute("COMMIT"), {"type": "close"}]
    return write(node, {"baton": stream.baton, "requests": last}, f"commit-{amount}",
                 "/v3/pipeline")


def run_workload(nodes):
    """Returns the writes that a later build must answer in the same way when they are repeated,
    and a dictionary of points in the history: a description and a log index."""
    node = nodes[0]
    load_file(node)
    points = {"the empty tables": node.execute(*SCHEMA)}
    repeated = []
    for step in range(1, STEPS + 1):
        points["the state before the last transfer"] = node.execute(*statements_of(step))
        token = write(node, [f"INSERT INTO tokens VALUES('once {step}')"], f"key-{step}")
        if step % 10 == 0:
            repeated += [token, transfer(nodes[-1], step)]
        # Node 1 takes its snapshot after step 10, node 2 after step 20, and the others take none.
        for number, each in enumerate(nodes[:2], start=1):
            if step == 10 * number:
                each.call("/snapshot", b"")
        if step == 15:
            points["the state after a large transaction"] = node.execute(large_write(5))
            points["the state before a large transaction, from an index inside it"] = (
                points["the state after a large transaction"] - 1)
    repeated.append(write(node, ["INSERT INTO pets VALUES(99999, 'stray')"], succeeds=False))
    points["the last state"] = node.execute("DELETE FROM large WHERE i % 2", "VACUUM",
                                            parameters="")
    return repeated, points
