"""A minimal client for the programs of the gallery. It starts quickly, and hides no retry policy.

Every program has one bug, and `--fixed` selects its correction. LOCKSTEP_URL names a node.
"""
import json
import os
import socket
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

FIXED = "--fixed" in sys.argv
HOST, PORT = os.environ["LOCKSTEP_URL"].removeprefix("http://").encode().split(b":")
ATTEMPTS = 10


def post(path: str, body: bytes, key: str, timeout: float) -> Any:
    """Returns the results, or None if the cluster is unavailable or the outcome is unknown."""
    head = (f"POST {path} HTTP/1.0\r\nContent-Type: application/json\r\n"
            f"Content-Length: {len(body)}\r\n" + (f"Idempotency-Key: {key}\r\n" if key else ""))
    try:
        with socket.socket() as connection:
            connection.settimeout(timeout)
            connection.connect((HOST, int(PORT)))
            connection.sendall(head.encode() + b"\r\n" + body)
            response = b"".join(iter(lambda: connection.recv(65536), b""))
        document = json.loads(response.partition(b"\r\n\r\n")[2])
    except (OSError, ValueError):
        return None
    return None if "error" in document else document["results"]


def request(path: str, statements: object, key: str = "", timeout: float = 30) -> Any:
    """Sends the statements until they have results."""
    for attempt in range(ATTEMPTS):
        results = post(path, json.dumps(statements).encode(), key, timeout)
        if results is not None:
            for result in results:
                if "error" in result:
                    raise RuntimeError(result["error"])
            return results
        time.sleep(0.001 * 2**attempt)
    raise RuntimeError("the cluster is unavailable")


def execute(*statements: object, keyed: bool = True, timeout: float = 30) -> int:
    """Runs one transaction, and returns how many rows its last statement changed."""
    key = os.urandom(16).hex() if keyed else ""
    results = request("/db/execute?transaction", statements, key, timeout)
    return int(results[-1].get("rows_affected", 0))


def value(sql: str, *arguments: object) -> Any:
    """Returns the first value of the first row, or None."""
    [result] = request("/db/query?level=linearizable", [[sql, *arguments]])
    return result.get("values", [[None]])[0][0]


def run_workers(count: int, work: Callable[[int], None]) -> None:
    """Calls work(1) to work(count), each on its own thread. An exception ends the program."""
    def fail(error: threading.ExceptHookArgs) -> None:
        print(repr(error.exc_value), flush=True)
        os._exit(2)

    threading.excepthook = fail
    threads = [threading.Thread(target=work, args=[number + 1]) for number in range(count)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
