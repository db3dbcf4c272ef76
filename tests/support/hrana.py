"""A small client of libSQL's Hrana protocol, for the tests that use harness.py."""
import json
from typing import Any

from harness import Json, Node


class Refused(Exception):
    """The protocol's Error, of a whole request or (with status 200) of one of its results."""

    def __init__(self, status: int, error: Json) -> None:
        super().__init__(error["message"])
        self.status, self.code = status, error["code"]


def execute(sql: str, *arguments: Json) -> Json:
    return {"type": "execute", "stmt": {"sql": sql, "args": arguments}}


def rows_of(response: Json) -> list[list[Any]]:
    return [
        [int(value["value"]) if value["type"] == "integer" else value.get("value") for value in row]
        for row in response["result"]["rows"]
    ]


class Stream:
    """Authenticates with the bearer `token`, by default the node's login. "" sends no token."""

    def __init__(self, node: Node, token: str | None = None, baton: str | None = None) -> None:
        self.node, self.token, self.baton = node, node.login if token is None else token, baton

    def send(self, *requests: Json, key: str | None = None) -> list[Json]:
        """Sends one pipeline and returns its responses. Raises Refused for its first error."""
        headers = {"Authorization": f"Bearer {self.token}"} if self.token else {}
        if key:
            headers["Idempotency-Key"] = key
        pipeline = {"baton": self.baton, "requests": requests}
        with self.node.open("/v3/pipeline", pipeline, headers, login="") as response:
            status, body = response.status, response.read()
        reply = json.loads(body)
        if status != 200:
            raise Refused(status, reply)
        self.baton = reply["baton"]
        for result in reply["results"]:
            if result["type"] == "error":
                raise Refused(status, result["error"])
        return [result["response"] for result in reply["results"]]

    def run(self, *statements: str) -> list[list[Any]]:
        """Sends each statement in a request of its own, and returns the rows of the last."""
        return [rows_of(self.send(execute(sql))[0]) for sql in statements][-1]
