"""Starts lockstepd processes on loopback and sends them requests."""
import contextlib
import http.client
import json
import socket
import subprocess
import time
from pathlib import Path

RELEASES = Path(__file__).resolve().parent
ROOT = RELEASES.parent.parent
TIMEOUT = 60  # seconds, for every wait
MIGRATION_WAIT = 15  # seconds for which a node that asks for the step may still get a snapshot


class Failure(Exception):
    """A node did not behave as expected."""


class NeedsMigrationStep(Failure):
    """A node cannot confirm the state of a crashed directory of release 0.1.0 or earlier."""


def flag_value(flags, name):
    return flags[flags.index(name) + 1]


def require_free(address):
    host, port = address.rsplit(":", 1)
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((host, int(port)))
        except OSError as error:
            raise Failure(f"the test needs the address {address}: {error.strerror}") from None


class Node:
    """A lockstepd process whose data directory is `name` below `scratch`."""

    def __init__(self, binaries, scratch, name, flags):
        self.name = name
        self.address = flag_value(flags, "-http-addr")
        self.log = scratch / f"{name}.log"
        require_free(self.address)
        require_free(flag_value(flags, "-raft-addr"))
        with self.log.open("w") as log:
            self.process = subprocess.Popen([binaries / "lockstepd", *flags, name], cwd=scratch,
                                            stdout=log, stderr=log)

    def request(self, method, target, body=None, headers=None):
        """Returns the status and the body, parsed if it is JSON, or None and the I/O error."""
        headers = dict(headers or {})
        if isinstance(body, (list, dict)):
            body = json.dumps(body)
            headers["Content-Type"] = "application/json"
        connection = http.client.HTTPConnection(self.address, timeout=TIMEOUT)
        try:
            connection.request(method, target, body, headers)
            response = connection.getresponse()
            text = response.read().decode(errors="replace")
        except (OSError, http.client.HTTPException) as error:
            return None, str(error)
        finally:
            connection.close()
        try:
            return response.status, json.loads(text)
        except ValueError:
            return response.status, text

    def rows(self, sql, level="none"):
        """Returns the rows of a query, or the whole response if the query failed."""
        status, body = self.request("POST", f"/db/query?level={level}&blob_array", [sql])
        if status != 200 or not body.get("results") or "error" in body["results"][0]:
            return body
        return body["results"][0].get("values", [])

    def voters(self):
        members = self.request("GET", "/nodes?ver=2&nonvoters")[1]["nodes"]
        return {member["id"]: member["voter"] for member in members}

    def wait_until(self, problem, condition):
        start = time.monotonic()
        while not condition():
            has_exited = self.process.poll() is not None
            waited = time.monotonic() - start
            log = self.log.read_text(errors="replace")
            asks = "start this release again" in log and (has_exited or waited > MIGRATION_WAIT)
            if asks or has_exited or waited > TIMEOUT:
                last = "".join(log.strip().splitlines()[-1:])
                raise (NeedsMigrationStep if asks else Failure)(
                    f"{self.name} {problem} (exit code {self.process.poll()}; "
                    f"last log line: {last})")
            time.sleep(0.1)

    def terminate(self):
        self.process.terminate()
        return self.process.wait(TIMEOUT)


@contextlib.contextmanager
def running(binaries, scratch, flags_by_name):
    """Starts the nodes and yields them once each has applied the whole log. Ends with SIGKILL."""
    nodes = []
    try:
        for name, flags in flags_by_name.items():
            nodes.append(Node(binaries, scratch, name, flags))
        catch_up(nodes)
        yield nodes
    finally:
        for node in nodes:
            node.process.kill()
        for node in nodes:
            node.process.wait()


def catch_up(nodes):
    for node in nodes:
        node.wait_until("is not ready", lambda: node.request("GET", "/readyz")[0] == 200)
    for node in nodes:
        node.wait_until("does not catch up",
                        lambda: node.rows("SELECT 1", "linearizable") == [[1]]
                        and node.request("GET", "/readyz?sync")[0] == 200)
