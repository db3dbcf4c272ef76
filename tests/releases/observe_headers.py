"""Lists the headers with which clients ask for more facts and for session reads."""
import json
import re

from observe_http import keys_of
from hrana import execute

ORIGIN = "https://shop.example"
SESSION = {"X-Lockstep-Read-Level": "session"}
SELECT = [execute("SELECT 1")]
LARGE_RESULT = ("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 3000)"
                " SELECT hex(zeroblob(500)) FROM n")
INVALID_UTF8 = {"type": "text", "base64": "/A"}


def facts_in_headers(headers, method, cluster_id):
    """Values that differ between runs are replaced by placeholders."""
    for name, value in headers.items():
        name = name.lower()
        if name == "x-lockstep-node":
            yield f"{name}: NAME"
        elif name.startswith("x-lockstep") and name != "x-lockstep-version":
            yield f"{name}: " + re.sub(r"\.\d+$", ".INDEX", value.replace(cluster_id, "CLUSTER"))
        elif name == "content-type" and "ndjson" in value:
            yield f"{name}: {value}"
        elif name.startswith("access-control") and method == "OPTIONS":
            for allowed in re.findall(r"x-lockstep-[\w-]+", value.lower()):
                yield f"{name}: {allowed}"


def facts_in_body(status, text):
    """A result in parts has one JSON value on each line, and the usual response on the last."""
    *parts, response = [json.loads(line) for line in re.findall(r"^[\[{].*", text, re.M)] or [{}]
    yield f"{status} {response.get('code', '')}".strip()
    yield from (f"a part is a {type(part).__name__} of {type(part[0]).__name__}" for part in parts)
    yield from (key for key in keys_of(response) if "used_writer" in key or "base64" in key)


def observe_headers(node, lists):
    """The node is alone, and allows requests from ORIGIN."""
    cluster_id = node.status("store.cluster_id")

    def note(case, headers, requests=SELECT, method="POST", target="/v3/pipeline"):
        body = {"requests": requests} if method == "POST" else None
        with node.open(target, body, headers, method=method) as response:
            facts = [*facts_in_headers(response.headers, method, cluster_id),
                     *facts_in_body(response.status, response.read().decode())]
        lists["headers"] |= {f"{case}: {fact}" for fact in facts}
        return response.headers

    def options(words):
        return {"X-Lockstep-Options": words}

    health = {"method": "GET", "target": "/health"}
    name = note("the option identity", options("identity, unknown")).get("X-Lockstep-Node", "")
    note("the option identity, at /health", options("identity"), **health)
    note("/health, asked about itself", {"X-Lockstep-Node": name}, **health)
    note("/health, asked about a stranger", {"X-Lockstep-Node": "0"}, **health)
    note("the option writer", options("writer"), [*SELECT, {"type": "get_autocommit"}])
    note("the option bytes", options("bytes"), [execute("SELECT ?", INVALID_UTF8)])
    note("the option parts", options("parts"), [execute(LARGE_RESULT)])
    note("the own cluster", {"X-Lockstep-Cluster-Id": cluster_id})
    note("another cluster", {"X-Lockstep-Cluster-Id": "1" * 32})
    position = note("a first session read", SESSION).get("X-Lockstep-Position", "")
    for case, sent in ("its position", position), ("a malformed position", "nonsense"):
        note(f"a session read with {case}", SESSION | {"X-Lockstep-Position": sent})
    for level in "linearizable", "nonsense":
        note(f"the read level {level}", {"X-Lockstep-Read-Level": level})
    note("a browser's preflight", {"Origin": ORIGIN}, method="OPTIONS")
