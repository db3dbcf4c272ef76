"""Runs the nodes of a release's fixture, which keep the addresses that they were recorded with."""
import contextlib
import json
import sys
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "ci/lib"))
from harness import Failure, Node, is_free  # noqa: E402

RELEASES = Path(__file__).resolve().parent
MIGRATION_WAIT = 15  # seconds for which a node that asks for the step may still get a snapshot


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


@contextlib.contextmanager
def running(binaries, scratch, flags_by_name):
    """Starts the nodes and yields them once each has applied the whole log. Ends with SIGKILL."""
    nodes = [Node(scratch / name, *flags, binaries=binaries)
             for name, flags in flags_by_name.items()]
    for address in (address for node in nodes for address in (node.http, node.raft)):
        if not is_free(address):
            raise Failure(f"the test needs the address {address}, which is in use")
    try:
        for node in nodes:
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
