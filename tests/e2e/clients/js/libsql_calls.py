"""Generates calls of @libsql/client, and runs them on SQLite or as the bodies of its HTTP client.

A call is a method's name and its statements. The calls of "transaction" go to one transaction,
and may be sent in a single request, as after Promise.all. An outcome is the rows of the last
statement, or the kind of the error.
"""
import json
import random
import sqlite3
from collections.abc import Callable
from typing import Any

SCHEMA = """DROP TABLE IF EXISTS child; DROP TABLE IF EXISTS parent; DROP TABLE IF EXISTS t;
    CREATE TABLE parent(id INTEGER PRIMARY KEY); CREATE TABLE t(a NOT NULL CHECK (a >= 0));
    CREATE TABLE child(id REFERENCES parent ON DELETE CASCADE)"""
STATE = """SELECT (SELECT group_concat(a) FROM t), (SELECT count(*) FROM parent),
    (SELECT count(*) FROM child), 'a' LIKE 'A'"""
STATEMENTS = [
    "PRAGMA foreign_keys = ON", "pragma main.\"foreign_keys\"(0)", "PRAGMA foreign_keys",
    "PRAGMA case_sensitive_like = yes", "PRAGMA ignore_check_constraints = 1",
    "PRAGMA ignore_check_constraints = 'off'", "INSERT OR IGNORE INTO parent VALUES(1)",
    "DELETE FROM parent", "INSERT INTO child VALUES(1)", "INSERT INTO t VALUES(-1)",
    "INSERT INTO t VALUES(1)", "INSERT INTO t VALUES(2) -- ; COMMIT", STATE,
    "INSERT OR ROLLBACK INTO t VALUES(NULL)", "SELECT * FROM missing"]
ENDS = ["COMMIT", "ROLLBACK"]
CLOSED = "TRANSACTION_CLOSED"


def generate(rng: random.Random) -> Any:
    def some(pool: list[str]) -> list[str]:
        return rng.choices(pool, k=rng.randint(1, 3))
    begin, end = rng.choice([("BEGIN", "COMMIT"), ("SAVEPOINT s", "RELEASE s")])
    inner = [rng.choice([("batch", some(STATEMENTS + ENDS)), ("script", some(STATEMENTS))])
             for _ in range(3)]
    return rng.choice([
        ("execute", [rng.choice(STATEMENTS + ENDS)]), ("script", some(STATEMENTS)),
        ("script", [begin, *some(STATEMENTS), end]), ("migrate", some(STATEMENTS)),
        ("batch", some(STATEMENTS) + rng.choice([[], [rng.choice(ENDS), STATEMENTS[10]]])),
        ("transaction", inner, rng.choice(ENDS), False),
        ("transaction", inner, rng.choice(ENDS), True)])


class OnFile:
    def __init__(self) -> None:
        self.db = sqlite3.connect(":memory:", isolation_level=None, cached_statements=0)
        self.db.executescript(SCHEMA)

    def run(self, method: str, statements: Any, end: str = "", is_pipelined: bool = False) -> Any:
        self.has_committed = False
        foreign_keys, = self.db.execute("PRAGMA foreign_keys").fetchone()
        if method == "migrate":
            self.db.execute("PRAGMA foreign_keys=off")
        if method == "transaction":
            self.db.execute("BEGIN")
            outcome: Any = [self.statements(kind, texts, True)
                            for kind, texts in [("batch", [STATE]), *statements]]
            # Unlike libSQL on a file, the client lets the rollback of an aborted transaction pass.
            is_aborted = not self.db.in_transaction and not self.has_committed
            outcome.append([] if is_aborted and end == "ROLLBACK"
                           else self.statements("batch", [end], True))
        elif method in ("batch", "migrate"):
            self.db.execute("BEGIN")
            outcome = self.statements("batch", statements, True)
            if isinstance(outcome, list):
                self.db.commit()
        else:
            outcome = self.statements(method, statements, False)
        self.db.rollback()
        if method == "migrate":  # libSQL on a file turns them on, and the client must not.
            self.db.execute(f"PRAGMA foreign_keys={foreign_keys}")
        return outcome

    def statements(self, method: str, statements: list[str], needs_transaction: bool) -> Any:
        for sql in statements:
            if needs_transaction and not self.db.in_transaction:
                return CLOSED
            try:
                rows = [[value if value is None else str(value) for value in row]
                        for row in self.db.execute(sql)]
            except sqlite3.Error as error:
                return "_".join(error.sqlite_errorname.split("_")[:2])
            self.has_committed |= sql == "COMMIT"
        return [] if method == "script" else rows


def after(step: int) -> Any:
    return {"type": "ok", "step": step}


def operation(method: str, statements: list[str]) -> Any:
    if method == "execute":
        return {"type": "execute", "stmt": {"sql": statements[0]}}
    if method == "script":
        return {"type": "sequence", "sql": "\n;".join(statements)}
    return {"type": "batch", "batch": {"steps": [
        {"stmt": {"sql": sql}} | ({"condition": after(at - 1)} if at else {})
        for at, sql in enumerate(statements)]}}


def outcome_of(result: Any, steps: slice = slice(None)) -> Any:
    found = result.get("response", {}).get("result", {"rows": []})
    for error in result.get("error"), *found.get("step_errors", [])[steps]:
        if error:
            return error["code"]
    rows = found.get("step_results", [found])[steps][-1]["rows"]
    return [[cell.get("value") for cell in row] for row in rows]


class OverHttp:
    def __init__(self, fetch: Callable[..., Any]) -> None:
        self.baton: str | None = None
        self.fetch = fetch
        self.run("script", [SCHEMA])

    def send(self, requests: list[Any], closes: bool) -> Any:
        sent = requests + closes * [{"type": "close"}]
        body = {"baton": self.baton, "requests": sent}
        status, text = self.fetch("/v2/pipeline", {"method": "POST", "body": json.dumps(body)})
        assert status == 200, text
        response = json.loads(text)
        self.baton, results = response["baton"], response["results"]
        assert len(results) == len(sent), text
        return results[:len(requests)]

    def run(self, method: str, statements: Any, end: str = "", is_pipelined: bool = False) -> Any:
        self.baton = None
        if method == "transaction":
            results = self.send([operation("batch", ["BEGIN IMMEDIATE", STATE])], False)
            requests = [operation(*call) for call in statements]
            for group in [requests] if is_pipelined else [[each] for each in requests]:
                results += self.send(group, False)
            results += self.send([operation("execute", [end])], True)
            return [outcome_of(result) for result in results]
        if method in ("execute", "script"):
            return outcome_of(self.send([operation(method, statements)], True)[0])
        first = ["PRAGMA foreign_keys=off"] * (method == "migrate") + ["BEGIN DEFERRED"]
        request = operation("batch", [*first, *statements, "COMMIT"])
        steps = request["batch"]["steps"]
        steps[len(first) - 1].pop("condition", None)
        steps.append({"stmt": {"sql": "ROLLBACK"},
                      "condition": {"type": "not", "cond": after(len(steps) - 1)}})
        steps += [{"stmt": {"sql": "PRAGMA foreign_keys=on"}}] * (method == "migrate")
        return outcome_of(self.send([request], True)[0], slice(len(first) + len(statements)))
