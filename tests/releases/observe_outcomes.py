"""Lists what a client learns of a failed request, and what `claims` and `empty-commit` do."""
import json

from observe_http import keys_of, labelled, observe_metrics
from hrana import execute

PIPELINE = "/v3/pipeline"
HEADERS = ["x-lockstep-outcome", "x-lockstep-reason", "x-lockstep-plain"]
LISTED_KEYS = ("ticket", "stamps", "schema_version")
# Each has a label, a target, a body and headers.
REQUESTS = [
    ("a malformed request", "/db/execute", b"nonsense", {"Content-Type": "application/json"}),
    ("a transaction that is left open", "/db/execute",
     ["INSERT INTO jobs VALUES(1)", "BEGIN", "DELETE FROM jobs"], {}),
    ("a plain backup", "/db/backup?plain", None, {}),
    ("another database in x-namespace-bin", PIPELINE, {"requests": []},
     {"x-namespace-bin": "b3RoZXI"}),
    ("the default database in x-namespace-bin", PIPELINE, {"requests": []},
     {"x-namespace-bin": "ZGVmYXVsdA"}),
    ("check_vectors", "/settings", {"check_vectors": True}, {}),
]
DOUBLE_QUOTED = {"lockstep_dqs_dml": 'SELECT "a"',
                 "lockstep_dqs_ddl": 'CREATE INDEX wrong ON jobs("a")'}
WRITE = ["BEGIN IMMEDIATE", "INSERT INTO jobs VALUES(random())"]


def error_codes(reply):
    errors = [reply, *(result.get("error") for result in reply.get("results", []))]
    return [error["code"] for error in errors if isinstance(error, dict) and "code" in error]


def observe_outcomes(node, lists):
    """The node has no tables before or afterwards."""
    def note(case, target, body, headers):
        with node.open(target, body, headers) as response:
            data = response.read()
        reply = json.loads(data) if data.startswith(b"{") else {}
        lists["outcomes"] |= labelled(f"{case}:", [
            " ".join([str(response.status), *error_codes(reply)]),
            *(key for key in keys_of(reply) if key.startswith(LISTED_KEYS)),
            *(f"{name}: {response.headers[name]}" for name in HEADERS if name in response.headers)])
        return reply

    def send(case, *statements, options="", key=None, **members):
        headers = {"X-Lockstep-Options": options} | ({"Idempotency-Key": key} if key else {})
        body = {"baton": None, "requests": list(map(execute, statements)), **members}
        return note(case, PIPELINE, body, headers)

    node.execute("CREATE TABLE jobs(v)")
    for each in REQUESTS:
        note(*each)
    send("the option c-api", "SELECT * FROM jobs", options="c-api")
    send("a malformed baton", "SELECT 1", baton="nonsense")
    for pragma, statement in DOUBLE_QUOTED.items():
        send(pragma, f"PRAGMA {pragma} = 0", statement)
    first = send("the option claims", *WRITE, options="claims")
    send("a claim of a transaction whose node lives", *WRITE, options="claims",
         claim=first.get("ticket"))
    for case in "a commit", "a reused baton":
        send(case, "COMMIT", baton=first.get("baton"))
    for options in "empty-commit", "":
        baton = send("a poll", "BEGIN IMMEDIATE", "SELECT * FROM jobs").get("baton")
        before = node.status("store.raft.last_log_index")
        send("a poll's commit", "COMMIT", baton=baton, options=options, key=f"poll-{options}")
        appends = node.status("store.raft.last_log_index") > before
        lists["outcomes"].add(f"a poll's commit with the options {options!r} appends an entry: "
                              f"{appends}")
    observe_metrics(node, lists)
    node.execute("DROP TABLE jobs")
