"""Lists the interface of Hrana, the change feed, the webhook, the archive and automatic backups."""
import json
import re

from observe_http import keys_of, labelled, observe_metrics
from support import request, running
from harness import PASSWORD
from hrana import Stream, execute

# Each permission has a user of the same name, so the node refuses to start if one is unknown.
PERMISSIONS = ["all", "query", "execute", "load", "backup", "snapshot", "remove", "leader-ops",
               "status", "ready", "ui", "join", "join-read-only", "join-read-replica"]
FILES = {
    "users.json": [*({"username": name, "password": PASSWORD, "perms": [name]}
                     for name in PERMISSIONS), {"username": "*", "perms": ["ready"]}],
    "changes.json": {"endpoint": "stdout", "service_id": "shop"},
    "archive.json": {"type": "file", "sub": {"dir": "$SCRATCH/archive", "name": "a"},
                     "interval": "100ms"},
    "backup.json": {"version": 1, "type": "file", "sub": {"dir": "$SCRATCH/backup", "name": "b"},
                    "interval": "1s"},
}
FLAGS = ["-node-id", "1", "-raft-snap-int", "1h", "-auth", "users.json", "-cdc-config",
         "changes.json", "-archive", "archive.json", "-auto-backup", "backup.json",
         "-auto-vacuum-int", "1h", "-transaction-idle-timeout", "5m", "-transaction-timeout", "10m"]
FEED_QUERIES = ["since=0", "since=0&tables=t&blob_array", "since=0&fmt=sse", "since=99999",
                "since=x", f"since=0&cluster_id={'1' * 32}", "since=0&since_timestamp=0",
                "since=5&since_timestamp=1"]
GUARDED_PATHS = ["/console/", "/db/changes?follow=false", "/replication", "/statements", "/v3",
                 "/dump", "/health", "/version", "/top"]

TEXT = {"type": "text", "value": "a"}
SELECT = execute("SELECT ?, ?, ?, ?, ?, id FROM t LIMIT 1", {"type": "null"},
                 {"type": "integer", "value": "1"}, {"type": "float", "value": 0.5}, TEXT,
                 {"type": "blob", "base64": "AP8"})
FIRST_STEP_OK = {"type": "ok", "step": 0}
EVERY_CONDITION = {"type": "and", "conds": [
    FIRST_STEP_OK, {"type": "error", "step": 1},
    {"type": "or", "conds": [{"type": "is_autocommit"}, {"type": "not", "cond": FIRST_STEP_OK}]}]}
BATCH = {"steps": [
    {"stmt": SELECT["stmt"]},
    {"stmt": {"sql": "nonsense"}},
    {"stmt": {"sql": "INSERT INTO t(v) VALUES(:v)", "named_args": [{"name": "v", "value": TEXT}],
              "want_rows": False}, "condition": EVERY_CONDITION}]}
EVERY_REQUEST = [
    {"type": "store_sql", "sql_id": 1, "sql": "SELECT v, :name FROM t"},
    {"type": "describe", "sql_id": 1}, {"type": "close_sql", "sql_id": 1}, SELECT,
    {"type": "batch", "batch": BATCH}, {"type": "sequence", "sql": "SELECT 1; SELECT 2"},
    {"type": "get_autocommit"}, {"type": "close"}]
WRITE = "UPDATE t SET v = random()"


def as_user(name):
    return {"Authorization": f"Bearer {name}:{PASSWORD}"}


def json_lines(text):
    """The objects that start a line or the data of a server-sent event."""
    return [json.loads(line) for line in re.findall(r"^(?:data: )?({.*)\n", text, re.M)]


def observe_changes(node, lists):
    """Causes each kind of event, and a commit of several parts."""
    node.call("/db/load?replace", b"CREATE TABLE loaded(v);")
    node.execute("CREATE TABLE t(id INTEGER PRIMARY KEY, v)",
                 "INSERT INTO t VALUES(1, 'a'), (2, 'b')", "DELETE FROM t WHERE id = 2")

    def batches():
        return [line for line in json_lines(node.output()) if "payload" in line]

    node.wait_until(lambda: "DELETE" in str(batches()), "the delivery of these changes")
    for batch in batches():
        lists["feed"] |= labelled("webhook", keys_of(batch))
    node.execute("CREATE TABLE u AS SELECT printf('%.200000c', 'x') AS v FROM (VALUES(1),(2),(3))")
    node.execute("ALTER TABLE u RENAME TO w", "UPDATE t SET v = 'c'")
    node.execute("INSERT INTO w VALUES(zeroblob(34000000))")  # This row is too large for the feed.
    node.execute("DROP TABLE w")
    for query in FEED_QUERIES:
        with node.open(f"/db/changes?follow=false&{query}", None, as_user("query")) as response:
            found, text = {str(response.status)}, response.read().decode()
        if response.status == 200:
            found |= labelled("header", (name for name in response.headers
                                         if name.lower().startswith("x-lockstep")))
            found |= labelled("field", re.findall(r"^(id|data): ", text, re.M))
            for commit in json_lines(text):
                found |= keys_of(commit | {"events": []})
                for event in commit["events"]:
                    found |= labelled(event["op"], keys_of(event))
        lists["feed"] |= labelled(query, found)


def observe_hrana_results(node, lists):
    found = lists["hrana-keys"]
    for version in "v2", "v3":
        response = node.json(f"/{version}/pipeline", {"requests": EVERY_REQUEST}, as_user("all"))
        found |= labelled(version, keys_of(response | {"results": []}))
        for sent, result in zip(EVERY_REQUEST, response["results"]):
            found |= labelled(f"{version} {sent['type']} {result['type']}", keys_of(result))
    for entry in json_lines(node.call("/v3/cursor", {"batch": BATCH}).decode()):
        found |= labelled(f"cursor {entry.get('type', 'head')}", keys_of(entry))


def note_failure(node, lists, case, *requests, baton=None, headers=None):
    """Sends SQL or Hrana requests, notes the status and error codes, and returns the baton."""
    body = {"baton": baton,
            "requests": [execute(each) if isinstance(each, str) else each for each in requests]}
    status, response = request(node, "POST", "/v3/pipeline", body, as_user("all") | (headers or {}))
    response = response if isinstance(response, dict) else {}
    errors = [response, *(result.get("error", {}) for result in response.get("results", []))]
    codes = " ".join(error["code"] for error in errors if "code" in error)
    lists["hrana-codes"].add(f"{case}: {status} {codes}")
    lists["hrana-keys"] |= labelled(
        status, (key for key in keys_of(response) if status != 200 or "error" in key))
    return response.get("baton")


def baton_after(node, *statements):
    stream = Stream(node)
    stream.send(*map(execute, statements))
    return stream.baton


def observe_hrana_errors(node, lists):
    def note(case, *requests, **options):
        return note_failure(node, lists, case, *requests, **options)

    note("bad SQL, a duplicate", "nonsense", "INSERT INTO t VALUES(1, 1)")
    note("a write in a read-only transaction", "BEGIN TRANSACTION READONLY", WRITE)
    note("a large result", "SELECT zeroblob(60000000)")
    note("a write without permission", WRITE, headers=as_user("query"))
    note("a read without permission", "SELECT 1", headers=as_user("status"))
    note("an unknown request", {"type": "nonsense"})
    note("too many requests", *[{"type": "get_autocommit"}] * 250_001)
    large, key = "UPDATE t SET v = 1 RETURNING zeroblob(2000000)", {"Idempotency-Key": "key"}
    Stream(node).send(execute(large), key="key")
    note("a repeated large commit", large, headers=key)
    note("a reused key", WRITE, headers=key)

    used = baton_after(node, "BEGIN", "SELECT * FROM t")
    node.execute(WRITE)
    current = note("a conflict", WRITE, baton=used)
    note("a reused baton", "SELECT 1", baton=used)
    note("a closed stream", "SELECT 1", baton=current)

    holder = baton_after(node, "BEGIN IMMEDIATE", WRITE)
    lists["status-keys"] |= keys_of(node.json("/status"))
    running_now = node.json("/statements")
    lists["answer-keys"] |= labelled("GET /statements", keys_of(running_now))
    for statement in running_now["statements"]:
        status, _ = request(node, "DELETE", f"/statements/{statement['id']}", None,
                            as_user("leader-ops"))
        lists["routes"].add(f"DELETE /statements/ID {status}")
    note("a cancelled transaction", "COMMIT", baton=holder)

    for _ in range(256):
        node.request("/v3/pipeline", {"requests": [execute("BEGIN"), execute("SELECT * FROM t")]})
    note("too many readers", "BEGIN", "SELECT * FROM t")


def observe_idle_timeout(node, lists):
    holder = baton_after(node, "BEGIN IMMEDIATE")
    node.execute("CREATE TABLE t(v)")  # This waits until the holder has been rolled back.
    note_failure(node, lists, "an idle transaction", "COMMIT", baton=holder)


def observe_features(binaries, scratch, lists):
    """Leaves archive.json and its archive in `scratch`."""
    for name, content in FILES.items():
        (scratch / name).write_text(json.dumps(content))
    with running(binaries, scratch, {"features": FLAGS}, f"all:{PASSWORD}") as (node,):
        observe_changes(node, lists)
        node.wait_until(lambda: node.status("archive").get("last_base")
                        and node.var("uploader.num_uploads_ok"), "a base and a backup")
        observe_hrana_results(node, lists)
        observe_hrana_errors(node, lists)
        observe_metrics(node, lists)
        for path in GUARDED_PATHS:
            for user in "all", "ui", "query", "status":
                status, _ = node.request(path, None, as_user(user))
                lists["routes"].add(f"GET {path} as {user} {status}")
        for user in "leader-ops", "status":
            status, _ = request(node, "DELETE", "/top", None, as_user(user))
            lists["routes"].add(f"DELETE /top as {user} {status}")
    with running(binaries, scratch, {"idle": ["-transaction-idle-timeout", "1s"]}) as (node,):
        observe_idle_timeout(node, lists)
