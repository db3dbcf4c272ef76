"""Clients of the nodes that pods.py runs: single requests, and a writer that runs meanwhile."""
import base64
import http.client
import json
import socket
import ssl
import threading
import time
from dataclasses import dataclass
from typing import Any

from pods import Failure, Namespace, Pod, wait_until

HTTP_PORT = 4001
# A write that no node acknowledges for this long counts as an outage.
OUTAGE_SECONDS = 15


@dataclass
class Client:
    namespace: Namespace
    service: str
    tls: ssl.SSLContext | None = None
    login: str = ""

    def request(self, pod: Pod, method: str, path: str, body: object = None,
                key: str = "") -> tuple[int, str]:
        """Returns the status and the body, or status 0 and the error of the connection."""
        host = f"{self.service}.{self.namespace.name}.svc.cluster.local"
        headers = {"Idempotency-Key": key} if key else {}
        if self.login:
            headers["Authorization"] = "Basic " + base64.b64encode(self.login.encode()).decode()
        connection = http.client.HTTPConnection(host, HTTP_PORT)
        try:
            connection.sock = socket.create_connection((pod.address, HTTP_PORT), timeout=5)
            if self.tls:
                connection.sock = self.tls.wrap_socket(connection.sock, server_hostname=host)
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            response = connection.getresponse()
            return response.status, response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            return 0, repr(error)
        finally:
            connection.close()

    def call(self, method: str, path: str, body: object = None, pod: Pod | None = None) -> Any:
        """Returns the JSON of a request that must succeed, by default at the first endpoint."""
        pod = pod or self.namespace.endpoints(self.service)[0]
        status, text = self.request(pod, method, path, body)
        if status != 200:
            raise Failure(f"{method} {path} at {pod.name} returned {status}: {text}")
        return json.loads(text or "null")

    def members(self) -> dict[str, bool]:
        """Maps the ID of each member to whether it votes."""
        nodes = self.call("GET", "/nodes?ver=2&nonvoters&timeout=200ms")["nodes"]
        return {node["id"]: node["voter"] for node in nodes}


class Writer:
    """Inserts 1, 2, 3... through the service's endpoints in turn, for the length of a `with` block.

    A failed request is retried with its Idempotency-Key. At the end of the block, the copy of every
    pod must hold each number exactly once.
    """

    def __init__(self, client: Client, table: str) -> None:
        self._client = client
        self._table = table
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._write_all, daemon=True)
        self._written = self._retries = 0
        self._slowest = 0.0
        self._outage = ""

    def __enter__(self) -> None:
        self._client.call("POST", "/db/execute", [f"CREATE TABLE {self._table} (n INTEGER)"])
        self._thread.start()
        wait_until("the first write is acknowledged", lambda: self._written > 0)

    def __exit__(self, failed: object, *_: object) -> None:
        self._stop.set()
        self._thread.join()
        if failed:
            return
        if self._outage:
            raise Failure(f"{self._table}: a write failed for {OUTAGE_SECONDS} s: {self._outage}")
        for pod in self._client.namespace.pods.values():
            wait_until(f"{pod.name} has each of the {self._written} rows of {self._table} once",
                       lambda: self._counts(pod) == [[self._written] * 3])
        print(f"{self._table}: {self._written} writes, {self._retries} retries, the slowest took "
              f"{self._slowest:.2f} s", flush=True)

    def _counts(self, pod: Pod) -> object:
        query = f"SELECT count(*), count(DISTINCT n), max(n) FROM {self._table}"
        response = self._client.call("POST", "/db/query?level=none", [query], pod)
        return response["results"][0].get("values")

    def _write_all(self) -> None:
        while not self._outage and not self._stop.wait(0.02):
            self._write(self._written + 1)

    def _write(self, number: int) -> None:
        began, text = time.monotonic(), "the service has no endpoint"
        while time.monotonic() - began < OUTAGE_SECONDS:
            if pods := self._client.namespace.endpoints(self._client.service):
                _, text = self._client.request(
                    pods[(number + self._retries) % len(pods)], "POST", "/db/execute",
                    [[f"INSERT INTO {self._table} VALUES (?)", number]], f"{self._table}-{number}")
            if '"rows_affected":1' in text:
                self._written = number
                self._slowest = max(self._slowest, time.monotonic() - began)
                return
            self._retries += 1
            time.sleep(0.05)
        self._outage = text
