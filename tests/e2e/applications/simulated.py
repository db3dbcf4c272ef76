"""Starts `lockstep-sim serve` and talks to it, for the tests and measurements of this folder."""
import http.client
import json
import subprocess
from pathlib import Path
from typing import IO, Any, cast

ROOT = Path(__file__).resolve().parents[3]
SIM = ROOT / "build/release/bin/lockstep-sim"


def connect(url: str) -> http.client.HTTPConnection:
    return http.client.HTTPConnection(url.removeprefix("http://"), timeout=120)


def call(connection: http.client.HTTPConnection, target: str, body: object = None,
         key: str | None = None) -> tuple[int, Any]:
    """Sends a GET, or a POST if there is a body. The status is 0 if the connection was reset."""
    headers = {"Idempotency-Key": key} if key else {}
    try:
        connection.request("GET" if body is None else "POST", target,
                           json.dumps(body) if body else None, headers)
        response = connection.getresponse()
        text = response.read().decode()
    except ConnectionError:
        connection.close()
        return 0, None
    return response.status, json.loads(text) if text.startswith("{") else text


class Server:
    """A context manager, with one keep-alive connection to each port."""

    def __init__(self, *flags: str, program: Path = SIM, stderr: int | None = None) -> None:
        self.process = subprocess.Popen([program, "serve", *flags], text=True,
                                        stdout=subprocess.PIPE, stderr=stderr)
        output = cast(IO[str], self.process.stdout)
        variables = dict(output.readline().strip().split("=") for _ in range(4))
        self.urls = variables["LOCKSTEP_URLS"].split(",")
        self.nodes = {f"n{number}": connect(url) for number, url in enumerate(self.urls, 1)}
        self.controller = connect(variables["LOCKSTEP_SIM_CONTROL"])

    def __enter__(self) -> "Server":
        return self

    def __exit__(self, *error: object) -> None:
        for connection in [*self.nodes.values(), self.controller]:
            connection.close()
        if self.process.returncode is None:
            self.process.kill()
            self.process.communicate()

    def stop(self) -> tuple[int, str]:
        """Returns the exit status and the rest of the output."""
        self.process.terminate()
        output = self.process.communicate(timeout=120)[0]
        return self.process.returncode, output

    def control(self, target: str) -> tuple[int, Any]:
        return call(self.controller, target, "")

    def status(self) -> Any:
        return call(self.controller, "/status")[1]
