"""Follows the change feed, and resumes it on any node without a gap or a duplicate."""
from __future__ import annotations

import json
from collections.abc import Generator, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple
from urllib.parse import urlencode

from ._cluster import Cluster, ClusterBackoff, check_seconds
from ._connection import Connection
from ._errors import OperationalError, PositionLostError, ProgrammingError
from ._http import Channel, NetworkError, Node, Response, is_network_error, split_lines
from ._identity import WrongCluster
from ._session import note_commit

# A node sends a line at least every 10 s.
_SILENCE_MAX = 15.0


class Position(NamedTuple):
    """A place in the feed. It can be stored as a JSON list and rebuilt with Position(*list)."""

    since: int
    timestamp: int = 0
    cluster_id: str = ""


@dataclass(frozen=True)
class Commit:
    """All events of one log entry. Store `position` once they are processed."""

    position: Position
    events: list[dict[str, Any]]


class _Unavailable(Exception):
    """This node cannot serve the feed now."""


def follow_changes(connection: Connection, since: Position | int | None = None, *,
                   tables: Sequence[str] = (), follow: bool = True, heartbeats: bool = False,
                   timeout: float | None = None) -> Generator[Commit, None, None]:
    """Yields the commits after `since`, or without it those after the first call of next().

    With `heartbeats`, it also yields a commit without events at the start and every 10 s. Without
    `follow`, it ends at the newest commit. It uses only the connection's addresses and options.
    """
    if isinstance(tables, str) or any("," in table for table in tables):
        raise ProgrammingError(f"tables must be a list of names without commas, not {tables!r}")
    limit = connection._stream.timeout if timeout is None else timeout
    check_seconds("timeout", limit)
    start = None if since is None else Position(since) if isinstance(since, int) else (
        Position(*since))
    return _follow(connection, start, tables, follow, heartbeats, limit)


def _follow(connection: Connection, position: Position | None, tables: Sequence[str], follow: bool,
            heartbeats: bool, timeout: float) -> Generator[Commit, None, None]:
    cluster = connection._stream.cluster
    backoff = ClusterBackoff(cluster, timeout)
    while True:
        node = None
        try:
            node = cluster.choose()
            cluster.confirm(node)
            for count, commit in enumerate(_read(cluster, node, _path(position, tables, follow))):
                is_idle = not commit.events and commit.position == position
                position = commit.position
                if count:
                    backoff = ClusterBackoff(cluster, timeout)
                if commit.events:
                    note_commit(position.cluster_id, position.since)
                if commit.events or heartbeats:
                    yield commit
                # A node that is cut off from the leader goes on reporting its old position.
                if follow and count and is_idle and (
                        cluster.confirm(cluster.choose(node)).status not in (200, 301)):
                    raise _Unavailable(f"{node.url} knows no leader")
            if not follow:
                return
            raise _Unavailable(f"{node.url} ended the feed")
        except (NetworkError, WrongCluster, _Unavailable) as error:
            if node:
                cluster.report_failure(node, isinstance(error, NetworkError) and error.is_silence)
            if not backoff.wait():
                raise OperationalError(f"no node could serve the change feed within {timeout:g} s. "
                                       f"The last attempt failed with: {error}"
                                       f"{cluster.identity.describe_strangers()}") from None


def _path(position: Position | None, tables: Sequence[str], follow: bool) -> bytes:
    query: dict[str, object] = {"blob_array": "true"}
    if position:
        query.update(since=position.since, since_timestamp=position.timestamp)
        if position.cluster_id:
            query["cluster_id"] = position.cluster_id
    if tables:
        query["tables"] = ",".join(tables)
    if not follow:
        query["follow"] = "false"
    return f"/db/changes?{urlencode(query)}".encode()


def _read(cluster: Cluster, node: Node, path: bytes) -> Iterator[Commit]:
    """Yields the whole commits of one response."""
    channel = None
    try:
        channel = Channel(node)
        channel.socket.settimeout(max(_SILENCE_MAX, node.timeout))
        channel.send(node.format_get(path))
        status, head = channel.read_head()
        response = Response(status, head, b"")
        cluster.identity.check(node, response)  # This socket may lead to another node.
        if status != 200:
            raise _refusal(node, status, b"".join(channel.read_body(head)).decode(errors="replace"))
        cluster_id = response.cluster_id
        events: list[dict[str, Any]] = []
        for text in split_lines(channel.read_body(head)):
            line = json.loads(text)
            if "error" in line:
                raise _refusal(node, line["status"], line["error"])
            events += map(_with_bytes, line["events"])
            if not line.get("more"):
                yield Commit(Position(line["index"], line.get("commit_timestamp", 0), cluster_id),
                             events)
                events = []
    except OSError as error:
        if not is_network_error(error):
            raise
        raise NetworkError(node, error, was_sent=True) from None
    except (ValueError, KeyError, TypeError):
        raise _Unavailable(f"the response of {node.url} is not a change feed") from None
    finally:
        if channel:
            channel.socket.close()


def _with_bytes(event: dict[str, Any]) -> dict[str, Any]:
    for row in (event.get("before", {}), event.get("after", {})):
        for name, value in row.items():
            if isinstance(value, list):
                row[name] = bytes(value)
    return event


def _refusal(node: Node, status: int, text: str) -> Exception:
    if status == 401:
        text = "the credentials are wrong, or the user lacks the query permission"
    message = f"{node.url} refused the change feed with status {status}: {text.strip()[:500]!r}"
    if status == 410:
        return PositionLostError(f"{message}. Read the tables again")
    return _Unavailable(message) if status >= 500 else OperationalError(message)
