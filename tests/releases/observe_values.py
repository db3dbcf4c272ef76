"""Lists the forms in which the shell, `POST /` and the client options return values."""
import json
import re
import subprocess

from support import request
from harness import TIMEOUT, node_environment
from hrana import execute

MODES = ["column", "box", "markdown", "csv", "tabs", "list", "line", "json"]
# These run in order, in a folder with password.txt.
SCRIPTS = [
    "CREATE TABLE shown(id INTEGER PRIMARY KEY, yes BOOLEAN, at DATETIME, r REAL, b BLOB, t TEXT);",
    ".changes on\nINSERT INTO shown VALUES(1, 1, '2026-01-02 03:04:05', 2, x'00ff', 'a,\"b'), "
    "(2, 0, NULL, 1e21, x'', 'NULL');",
    *(f".mode {mode}\nSELECT * FROM shown;" for mode in MODES),
    *(f".mode csv\n{script}" for script in [
        ".consistency none\n.blobarray on\nSELECT * FROM shown;",
        ".tables shown\n.schema shown",
        "BEGIN; UPDATE shown SET r = 3; SELECT sum(r) FROM shown; COMMIT;",
        "BEGIN; DELETE FROM shown; nonsense; COMMIT; SELECT count(*) FROM shown;",
        "CREATE TEMP TABLE mine AS SELECT 1 AS n; PRAGMA case_sensitive_like = ON; "
        "SELECT n, 'a' LIKE 'A' AS same FROM mine;",
        "CREATE TABLE words(v);\n.import password.txt words --no-header\nSELECT * FROM words;"]),
    "PRAGMA foreign_keys = ON; BEGIN; UPDATE shown SET r = 4; COMMIT;",
    "BEGIN; DELETE FROM shown;",
    *(f".quiet on\n.mode csv\n{script}" for script in [
        "# a comment\nUPDATE shown SET r = 5\ngo\nSELECT sum(r) FROM shown\n/\n"
        ".import password.txt words --no-header --csv\nSELECT count(*) FROM words;",
        "BEGIN;\n.output export.sql\n.headers off\n"
        "SELECT 'SELECT ' || count(*) || ' AS exported;' FROM words;\n.output stdout\n"
        "DELETE FROM words;\nCOMMIT;\n.read export.sql"]),
    ".backup --plain plain-copy.sqlite", ".backup --no-such-option",
]
TYPED = ("CREATE TABLE typed(id INTEGER PRIMARY KEY, yes BOOLEAN DEFAULT 1, "
         "day DATE DEFAULT '2026-01-02')")
# Each has a label, a client option, a target, a body, and a pattern for the values that are listed.
REQUESTS = [
    ("the option c-api", "c-api", "/v3/pipeline",
     {"requests": [execute("INSERT OR FAIL INTO typed(id) VALUES(7), (7)"),
                   {"type": "describe", "sql": "SELECT id AS other, 1 FROM typed"},
                   {"type": "get_autocommit"}, {"type": "close"}]},
     r"/(extended_code|database|table|origin|last_insert_rowid|changes|total_changes) "),
    ("the option stored-values", "stored-values", "/db/query",
     ["SELECT *, 1.0, x'00ff', CAST(x'eb' AS TEXT) FROM typed"], "/values/"),
    ("no option", "", "/db/query", ["SELECT *, 1.0 FROM typed"], "/values/"),
    ("POST /", "", "/",
     {"statements": [{"q": "SELECT ? AS a, ? AS b", "params": [0.5, {"base64": "AP8="}]},
                     {"q": "DELETE FROM typed WHERE id = :id", "params": {"id": 7}},
                     "nonsense", "SELECT 1"]},
     r"^(?!/2/(error|message) )"),
]


def leaves(value, path=""):
    """Yields each leaf of a JSON value as "/a/0/b VALUE"."""
    if not isinstance(value, (dict, list)):
        yield f"{path} {json.dumps(value)}"
        return
    for key, inner in value.items() if isinstance(value, dict) else enumerate(value):
        yield from leaves(inner, f"{path}/{key}")


def observe_values(node, scratch, lists):
    node.execute(TYPED)
    for label, option, target, body, pattern in REQUESTS:
        _, response = request(node, "POST", target, body, {"X-Lockstep-Options": option})
        lists["values"] |= {f"{label}: {leaf}" for leaf in leaves(response)
                            if re.search(pattern, leaf)}
    for script in SCRIPTS:
        done = subprocess.run([node.binaries / "lockstep", node.http], input=script, cwd=scratch,
                              env=node_environment(scratch), capture_output=True, encoding="utf-8",
                              timeout=TIMEOUT)
        lists["shell"].add(f"{json.dumps(script)} exits with {done.returncode} and prints "
                           f"{json.dumps(done.stdout, ensure_ascii=False)}")
