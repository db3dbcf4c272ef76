"""Lists the routes, JSON keys and metrics of a node with default settings."""
import re
import sqlite3

from support import request

DATABASE = "a SQLite file"
# Method, target and body. The status and the JSON keys of each response are recorded.
REQUESTS = [
    ("POST", "/db/execute?timings&raft_index",
     ["CREATE TABLE t(id INTEGER PRIMARY KEY, v TEXT)", "INSERT INTO t(v) VALUES('a')"]),
    ("POST", "/db/execute?transaction",
     ["INSERT INTO t(v) VALUES('b') RETURNING id", "INSERT INTO nowhere VALUES(1)"]),
    ("POST", "/db/execute?queue&wait", ["INSERT INTO t(v) VALUES('c')"]),
    ("GET", "/db/query?q=SELECT+*+FROM+t&timings", None),
    ("POST", "/db/query?associative&level=strong&raft_index", ["SELECT * FROM t"]),
    ("POST", "/db/query?level=linearizable&qualify_columns&associative", ["SELECT * FROM t"]),
    ("POST", "/db/request?level=none&min_index=1",
     ["SELECT * FROM t", "INSERT INTO t(v) VALUES('d')"]),
    ("GET", "/db/sql?q=SELECT+random()", None), ("POST", "/db/sql", ["SELECT 1"]),
    ("GET", "/db/backup", None), ("GET", "/db/backup?fmt=sql", None), ("GET", "/db/queue", None),
    ("GET", "/db/hash", None), ("GET", "/nodes", None), ("GET", "/nodes?ver=2&nonvoters", None),
    ("GET", "/leader", None), ("POST", "/leader", None), ("GET", "/settings", None),
    ("POST", "/settings", {"foreign_keys": True}), ("DELETE", "/remove", {"id": "stranger"}),
    ("POST", "/snapshot", None), ("POST", "/reap", None), ("GET", "/readyz", None),
    ("GET", "/readyz?noleader", None), ("GET", "/readyz?sync", None), ("GET", "/status", None),
    ("GET", "/debug/vars", None), ("GET", "/metrics", None), ("GET", "/licenses", None),
    ("GET", "/", None), ("OPTIONS", "/db/query", None), ("GET", "/db/execute", None),
    ("POST", "/db/execute", []), ("GET", "/nowhere", None), ("GET", "/replication", None),
    ("GET", "/statements", None), ("GET", "/statements?noleader", None),
    ("DELETE", "/statements/1", None), ("GET", "/console/", None), ("GET", "/db/changes", None),
    ("GET", "/v2", None), ("GET", "/v3", None), ("POST", "/v2/pipeline", {"requests": []}),
    ("POST", "/settings", {"cluster_version": 2}), ("POST", "/settings", {"cluster_version": 1}),
    ("POST", "/db/load?replace", b"CREATE TABLE dumped(v);"), ("POST", "/db/load", DATABASE),
    ("POST", "/boot", DATABASE), ("GET", "/health", None), ("GET", "/version", None),
    ("GET", "/v3-protobuf", None), ("GET", "/dump", None),
    ("GET", "/dump?preserve_row_ids=true", None), ("GET", "/status?leader&key=store.leader", None),
    ("POST", "/v1/execute", {"stmt": {"sql": "SELECT 1 AS n"}}),
    ("POST", "/v1/execute?fails", {"stmt": {"sql": "nonsense"}}),
    ("POST", "/v1/batch",
     {"batch": {"steps": [{"stmt": {"sql": "SELECT 1 AS n"}}, {"stmt": {"sql": "nonsense"}}]}}),
    ("GET", "/top", None), ("GET", "/top?noleader&limit=1", None),
    *(("GET", f"/top?sort={figure}", None) for figure in [
        "calls", "time", "writer", "idle", "rows", "full_scans", "scan_steps", "pages", "conflicts",
        "nonsense"]),
    ("DELETE", "/top", None), ("DELETE", "/top?noleader", None), ("GET", "/v1", None),
    ("GET", "/db/backup?plain", None),
]
OWN_LISTS = {"/status": "status-keys", "/debug/vars": "debug-vars-keys"}
# The values of these labels do not depend on what the node has done, so they are listed too.
ENUMERATED_LABELS = {"outcome", "cause", "result"}
# For these metrics, each combination of labels is listed.
ENUMERATED_METRICS = {"lockstep_session_reads_total", "lockstep_status_warning"}


def keys_of(value, path=""):
    """Returns each leaf of a JSON value as "a.b[].c type"."""
    if path == "network.interfaces":  # The names of interfaces depend on the machine.
        return set().union(*(keys_of(inner, path + ".*") for inner in value.values()))
    if isinstance(value, dict):
        return {key for name, inner in value.items()
                for key in keys_of(inner, f"{path}.{name}".lstrip("."))}
    if isinstance(value, list):
        return {f"{path} array"}.union(
            *(keys_of(inner, path + "[]") for inner in value if isinstance(inner, (dict, list))))
    kinds = {bool: "boolean", str: "string", int: "number", float: "number", type(None): "null"}
    return {f"{path} {kinds[type(value)]}"}


def labelled(label, lines):
    return {f"{label} {line}" for line in lines}


def observe_metrics(node, lists):
    text = node.call("/metrics").decode()
    lists["metrics"] |= set(re.findall(r"^# TYPE (\S+ \S+)", text, re.M))
    for name, labels in re.findall(r"^(\w+){(.*)}", text, re.M):
        if name != "lockstep_comparison":  # It exists only after the first comparison of replicas.
            lists["metric-labels"] |= labelled(name, (
                f"{label}={value}" if label in ENUMERATED_LABELS else label
                for label, value in re.findall(r'(\w+)="(.*?)"', labels)))
        if name in ENUMERATED_METRICS:
            lists["metric-labels"].add(f"{name} " + labels.replace('"', ""))


def observe_status(node, section, lists):
    lists["status-keys"] |= keys_of({section: node.status(section)})


def observe_http(node, scratch, lists):
    database = scratch / "load.sqlite"
    sqlite3.connect(database).execute("CREATE TABLE loaded(v)").connection.close()
    for method, target, body in REQUESTS:
        status, response = request(node, method, target,
                                   database.read_bytes() if body is DATABASE else body)
        lists["routes"].add(f"{method} {target} {status}")
        if target == "/metrics":
            observe_metrics(node, lists)
        elif isinstance(response, dict) and target in OWN_LISTS:
            lists[OWN_LISTS[target]] |= keys_of(response)
        elif isinstance(response, dict):
            lists["answer-keys"] |= labelled(f"{method} {target}", keys_of(response))
