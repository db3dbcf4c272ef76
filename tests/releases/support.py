"""What the release checks and the recorder share: running nodes, and reading what they store."""
import contextlib
import hashlib
import json
import subprocess
import sys
import tarfile
import tempfile
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "support"))
from harness import TIMEOUT, Failure, Node, is_free, node_environment  # noqa: E402

RELEASES = Path(__file__).resolve().parent
ARCHIVE_SOURCE = ("--archive", "archive.json")
MIGRATION_WAIT = 60  # seconds for which a node that asks for the step may still get a snapshot


class NeedsMigrationStep(Failure):
    """A node cannot confirm the state of a crashed directory of release 0.1.0 or earlier."""


def request(node, method, target, body=None, headers=None):
    """Returns the status and the body, parsed if it is JSON."""
    status, text = node.request(target, body, headers, method=method)
    try:
        return status, json.loads(text)
    except ValueError:
        return status, text


def rows(node, sql, level="none"):
    return node.rows(sql, level, "blob_array")


def voters(node):
    members = node.json("/nodes?ver=2&nonvoters")["nodes"]
    return {member["id"]: member["voter"] for member in members}


def sha256(data):
    return hashlib.sha256(data).hexdigest()


def feed_at(node, position):
    """Returns the feed's events after a position, or the status if the position is refused.

    Each event gets the index and the time of its commit. Long texts are replaced by their hashes.
    """
    def hash_long_texts(members):
        return {name: sha256(value.encode()) if isinstance(value, str) and len(value) >= 1000
                else value for name, value in members.items()}

    status, text = node.request(f"/db/changes?follow=false&{position}")
    if status != 200:
        return status
    events = []
    for line in text.splitlines():
        commit = json.loads(line, object_hook=hash_long_texts)
        if "events" not in commit:
            raise Failure(f"the feed of node {node.name} at {position} ended with {line}")
        events += [{"index": commit["index"], "commit_timestamp": commit.get("commit_timestamp"),
                    **event} for event in commit["events"]]
    return events


def run_program(binaries, scratch, program, *arguments):
    """Runs it in `scratch`, which configuration files refer to as $SCRATCH."""
    return subprocess.run([binaries / program, *arguments], cwd=scratch, text=True,
                          env=node_environment(scratch) | {"SCRATCH": str(scratch)},
                          stdin=subprocess.DEVNULL, capture_output=True, timeout=4 * TIMEOUT)


def unpack(fixture, scratch):
    with tarfile.open(fixture / "data.tar.xz") as archive:
        archive.extraction_filter = getattr(tarfile, "data_filter", None)
        archive.extractall(scratch)


def restore(binaries, scratch, arguments, source=ARCHIVE_SOURCE):
    """Returns the file that is restored from `source`, or None, and the command's output."""
    file = Path(tempfile.mkdtemp(dir=scratch)) / "restored.sqlite"
    done = run_program(binaries, scratch, "lockstep", "restore", *source, *arguments, file)
    if done.returncode not in (0, 1):
        raise Failure(f"restore {' '.join(arguments)} exited with {done.returncode}: {done.stderr}")
    return file if done.returncode == 0 else None, (done.stdout + done.stderr).strip()


@contextlib.contextmanager
def running(binaries, scratch, flags_by_name, login=""):
    """Starts the nodes and yields them once each has applied the whole log. Ends with SIGKILL."""
    nodes = [Node(scratch / name, *flags, binaries=binaries)
             for name, flags in flags_by_name.items()]
    for address in (address for node in nodes for address in (node.http, node.raft)):
        if not is_free(address):
            raise Failure(f"the test needs the address {address}, which is in use")
    try:
        for node in nodes:
            node.login = login
            node.start(env={"SCRATCH": str(scratch)})
        catch_up(nodes)
        yield nodes
    finally:
        for node in nodes:
            node.kill()


def catch_up(nodes):
    start = time.monotonic()

    def asks_for_step(node):
        return "start this release again" in node.output()

    def wait(node, condition, what):
        def holds():
            if time.monotonic() - start > MIGRATION_WAIT and asks_for_step(node):
                if not condition():
                    raise node.failure("asks for the migration step")
            return condition()
        try:
            node.wait_until(holds, what)
        except Failure as failure:
            raise NeedsMigrationStep(failure) if asks_for_step(node) else failure

    for node in nodes:
        wait(node, lambda: node.request("/readyz")[0] == 200, "readiness")
    for node in nodes:
        wait(node, lambda: node.rows("SELECT 1") == [[1]]
             and node.request("/readyz?sync")[0] == 200, "it to catch up")
