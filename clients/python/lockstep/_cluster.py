"""The configured nodes, which of them to use, and how long to keep trying."""
from __future__ import annotations

import base64
import functools
import logging
import os
import random
import re
import ssl
import time
from collections.abc import Sequence
from typing import Union
from urllib.parse import unquote, urlsplit

from ._cancellation import is_cancelled
from ._clock import monotonic
from ._errors import InterfaceError
from ._http import NetworkError, Node, Response
from ._identity import Identity, Reports, WrongCluster
from ._keys import Keys

Hosts = Union[str, Sequence[str]]
File = Union[str, "os.PathLike[str]", None]

DEFAULT_PORT = 4001
TIMEOUT = 30.0
NODE_TIMEOUT = 3.0

# The leader is looked up again after a number of requests, not of seconds, so that a run under the
# simulator repeats. The interval starts low while the client uses a follower.
_LOOKUP_INTERVAL_MIN = 16
_LOOKUP_INTERVAL_MAX = 2048
_LOOKUPS_WITHOUT_SILENT_NODE = 8
# An address may lead to several nodes, of which only one is in another cluster. Each of these
# lookups uses new sockets.
_LOOKUPS_BEFORE_ADOPTION = 10
# While the cluster's ID is provisional, an address that was slow to fail is left alone for this
# many times as long as it took. Slow is more than node_timeout divided by this number.
_REVIEW_PAUSE_FACTOR = 10
_SECONDS_BEFORE_WARNING = 2.0
_HOST = re.compile(r"[0-9A-Za-z_.:%-]+")
_HOLDS_NO_PASSWORD = re.compile(r"(?:[^@?=:]|://|:[0-9]{1,5}(?![^,/]))*")
_jitter = random.SystemRandom()
_log = logging.getLogger("lockstep")


class Backoff:
    """Paces the attempts of one operation. Its time limit starts at the first failure."""

    def __init__(self, timeout: float) -> None:
        self.timeout = timeout
        self._deadline: float | None = None
        self._pause = 0.0

    def seconds_left(self) -> float:
        """Follows a failure. Returns 0 if the time is up, or if the call has been cancelled."""
        now = monotonic()
        if self._deadline is None:
            self._deadline = now + self.timeout
        return 0 if is_cancelled() else max(0, self._deadline - now)

    def next_pause(self) -> float | None:
        """Returns the seconds to sleep before the next attempt, or None if the time is up."""
        if not (left := self.seconds_left()):
            return None
        pause = min(self._pause * _jitter.uniform(0.5, 1), left)
        self._pause = min(max(2 * self._pause, 0.01), 0.5)
        return pause

    def wait(self) -> bool:
        """Sleeps before the next attempt. Returns false if the time is up."""
        if (pause := self.next_pause()) is not None:
            time.sleep(pause)
        return pause is not None


class ClusterBackoff(Backoff):
    """Also logs the cause of the wait, if no node has ever responded to this process.

    A wrong address looks like a cluster that is starting, and a web server may end its worker
    before the timeout reports it. `first_contact_timeout` is a shorter limit for that case.
    """

    def __init__(self, cluster: Cluster, timeout: float,
                 first_contact_timeout: float | None = None) -> None:
        super().__init__(timeout)
        self._cluster, self._first_contact_timeout = cluster, first_contact_timeout
        self._started_at = monotonic()
        self._has_logged = False

    def wait(self) -> bool:
        if self._cluster.has_responded:
            return super().wait()
        waited = monotonic() - self._started_at
        limit = self._first_contact_timeout
        if limit is not None and limit <= self.timeout and waited >= limit:
            self.timeout = limit
            return False
        if waited >= _SECONDS_BEFORE_WARNING and not self._has_logged:
            self._has_logged = True
            _log.warning("No Lockstep node has responded yet, after %.0f s. Still trying; check "
                         "the addresses. %s", waited,
                         "; ".join(filter(None, (n.last_failure for n in self._cluster.nodes))))
        return super().wait()


class Cluster:
    """Is shared by all connections of a process that have the same options.

    It has no lock: threads that race can only cause a needless lookup. With `prefers_first`, the
    first listed node that knows a leader takes the leader's place.
    """

    def __init__(self, nodes: list[Node], prefers_first: bool = False) -> None:
        self.nodes = nodes
        self._prefers_first = prefers_first
        self._has_failed = False  # The preferred node has failed since the last lookup.
        self.identity = Identity(nodes)
        self.keys = Keys()
        self.sqlite_versions: dict[str, str] = {}  # By the cluster's ID.
        self._preferred = nodes[0]
        self._requests_left = 0
        self._interval = _LOOKUP_INTERVAL_MIN
        self._skips: dict[Node, int] = {}
        self._next_review: dict[Node, float] = {}  # For the addresses that were slow to fail.
        self._needs_vote = len(nodes) > 1

    @property
    def has_responded(self) -> bool:
        return any(node.has_responded for node in self.nodes)

    def choose(self, node: Node | None = None) -> Node:
        """Returns `node`, or else the leader if it is listed and responds, or else another node.

        Raises WrongCluster while it is unclear which of two clusters the addresses mean.
        """
        if not node:
            if self._requests_left <= 0 and (len(self.nodes) > 1 or self.identity.strangers):
                self._look_up()
            self._requests_left -= 1
        if self.identity.is_provisional:
            self._review()
        return node or self._preferred

    def report_failure(self, node: Node, is_silence: bool = False, token: str = "") -> None:
        """Closes the sockets to the node with `token`, so that a balancer can choose another."""
        node.close_idle(token)
        if is_silence:
            self._skips[node] = _LOOKUPS_WITHOUT_SILENT_NODE
        if node is self._preferred:
            self._preferred = self.nodes[(self.nodes.index(node) + 1) % len(self.nodes)]
            self._requests_left, self._interval = 0, _LOOKUP_INTERVAL_MIN
            self._has_failed = True

    def confirm(self, node: Node) -> Response:
        """Asks for the node's role. Raises WrongCluster if it is in another cluster."""
        response = node.ask_role(self.identity.id)
        self.identity.note(node, response)
        self.identity.check(node, response)
        return response

    def _look_up(self) -> None:
        identity = self.identity
        statuses, strangers = self._find_leader(self._vote() if self._needs_vote else {})
        old, new = identity.id, identity.successor(strangers)
        for _ in range(_LOOKUPS_BEFORE_ADOPTION - 1):
            if not new or identity.successor(strangers) != new:
                break
            statuses, strangers = self._find_leader({})
        if new and identity.successor(strangers) == new:
            identity.adopt(old, strangers)
            statuses, _ = self._find_leader({})
        if statuses:
            self._preferred = min(statuses, key=statuses.__getitem__)
        if 200 not in statuses.values() and 301 not in statuses.values():
            self._skips.clear()
        self._has_failed = False
        self._requests_left = 0 if self._needs_vote else self._interval
        self._interval = min(2 * self._interval, _LOOKUP_INTERVAL_MAX)

    def _review(self) -> None:
        """Asks every address about a provisional ID, except those that were slow to fail."""
        old, now = self.identity.id, monotonic()
        self.identity.review({
            node: response for node in self.nodes
            if self._next_review.get(node, now) <= now and (response := self._ask(node))})
        if self.identity.id != old:
            self._look_up()

    def _ask_unless_skipped(self, node: Node) -> Response | None:
        if skips := self._skips.get(node):
            self._skips[node] = skips - 1
            return None
        return self._ask(node)

    def _ask(self, node: Node) -> Response | None:
        started_at = monotonic()
        try:
            response = node.ask_role(self.identity.id)
            self.keys.note(response)
            return response
        except NetworkError as error:
            if error.is_silence:
                self._skips[node] = _LOOKUPS_WITHOUT_SILENT_NODE
            now = monotonic()
            if now - started_at > node.timeout / _REVIEW_PAUSE_FACTOR:
                self._next_review[node] = now + _REVIEW_PAUSE_FACTOR * (now - started_at)
            return None

    def _vote(self) -> dict[Node, Response | None]:
        """Asks the addresses until a majority agree on the first ID, and returns the responses."""
        responses: dict[Node, Response | None] = {}
        votes: dict[Node, Response] = {}  # Release 0.3.0 reports no ID.
        for node in self.nodes:
            response = responses[node] = self._ask_unless_skipped(node)
            if response and (response.cluster_id or response.status in (200, 301)):
                votes[node] = response
                if self.identity.has_majority(response.cluster_id, votes):
                    break
        try:
            self.identity.elect(votes)
        except WrongCluster:
            self._skips.clear()
            raise
        self._needs_vote = not votes and not self.identity.id and not any(
            response and response.status == 401 for response in responses.values())
        return responses

    def _find_leader(self, known: dict[Node, Response | None]) -> tuple[dict[Node, int], Reports]:
        """Returns the statuses of this cluster's nodes, and the responses of the other nodes."""
        starts_over = self._prefers_first and not self._has_failed
        first = 0 if starts_over else self.nodes.index(self._preferred)
        statuses: dict[Node, int] = {}
        strangers: dict[Node, Response] = {}
        for node in self.nodes[first:] + self.nodes[:first]:
            if not (response := known[node] if node in known else self._ask_unless_skipped(node)):
                continue
            self.identity.note(node, response)
            try:
                self.identity.check(node, response)
            except WrongCluster:
                strangers[node] = response
                continue
            statuses[node] = response.status
            if response.status == 200 or (self._prefers_first and response.status == 301):
                if not self._prefers_first or node is self.nodes[0]:
                    self._interval = _LOOKUP_INTERVAL_MAX
                break
        return statuses, strangers


def find_cluster(hosts: Hosts, user: str | None, password: str | None, tls: bool | ssl.SSLContext,
                 ca_file: File, cert_file: File, key_file: File, node_timeout: float,
                 prefers_first: bool) -> Cluster:
    if not isinstance(hosts, str):
        if not isinstance(hosts, Sequence) or not all(isinstance(each, str) for each in hosts):
            raise InterfaceError("hosts must be a string such as 'db1:4001,db2:4001', or a list of "
                                 f"addresses, not {type(hosts).__name__}")
        hosts = ",".join(hosts)
    if not isinstance(tls, (bool, ssl.SSLContext)):
        raise InterfaceError(f"tls must be True, False or an ssl.SSLContext, not {tls!r}")
    check_seconds("node_timeout", node_timeout, 0.001, 86400)
    files = (ca_file or None, cert_file or None, key_file or None)
    return _make_cluster(hosts, user or "", password or "", tls, files,
                         tuple(_modified(file) for file in files if file), node_timeout,
                         prefers_first)


def check_seconds(name: str, value: object, low: float = 0, high: float = float("inf")) -> None:
    if not isinstance(value, (int, float)) or not low <= value <= high:
        raise InterfaceError(
            f"{name} must be a number of seconds from {low:g} to {high:g}, not {value!r}")


def _modified(file: str | os.PathLike[str]) -> int:
    try:
        return os.stat(file).st_mtime_ns
    except OSError as error:
        raise InterfaceError(f"cannot read {os.fspath(file)!r}: {error.strerror}") from None


# `versions` only takes part in the cache's key, so that new connections use renewed certificates.
@functools.lru_cache(maxsize=32)
def _make_cluster(hosts: str, user: str, password: str, tls: bool | ssl.SSLContext,
                  files: tuple[File, File, File], versions: tuple[int, ...],
                  node_timeout: float, prefers_first: bool) -> Cluster:
    addresses = [each.strip() for each in hosts.split(",") if each.strip()]
    if not addresses:
        raise InterfaceError("no address was given; pass one such as 'db1:4001,db2:4001'")
    wants_tls = bool(tls) or any(files)
    context = tls if isinstance(tls, ssl.SSLContext) else None
    if context and any(files):
        raise InterfaceError("pass either an ssl.SSLContext or ca_file, cert_file and key_file")
    parsed = []
    for number, address in enumerate(addresses, 1):
        try:
            url = urlsplit(address if "://" in address else f"//{address}")
            host = (url.hostname or "").encode("idna").decode()
            port = {"http": 80, "https": 443, "": DEFAULT_PORT}[url.scheme]
            port = port if url.port is None else url.port
            is_valid = _HOST.fullmatch(host) and port and url.path in ("", "/") and not (
                url.query or url.fragment)
        except (ValueError, KeyError):
            is_valid = False
        if not is_valid:
            # The text may be a login, or a connection string of another database.
            shown = f", {address!r}," if _HOLDS_NO_PASSWORD.fullmatch(hosts) else ""
            raise InterfaceError(f"address {number}{shown} is not HOST, HOST:PORT, or an http:// "
                                 "or https:// URL without a path. Percent-encode a password in it")
        if address.isdigit():
            raise InterfaceError(f"address {number} is only a number; write each node as "
                                 "HOST:PORT, such as 'db1:4001,db2:4003'")
        if wants_tls and url.scheme == "http":
            raise InterfaceError(f"address {number} starts with http://, but TLS options are set")
        if url.username and not user:
            user, password = unquote(url.username), password or unquote(url.password or "")
        parsed.append((host, port, url.scheme))
    # An address without a scheme must not get the password in clear text beside https:// ones.
    wants_tls = wants_tls or any(scheme == "https" for _, _, scheme in parsed)
    if wants_tls and not context:
        context = _make_context(*files)
    authorization = _authorization(user, password)
    return Cluster([Node(host, port, None if scheme == "http" else context, authorization,
                         node_timeout) for host, port, scheme in dict.fromkeys(parsed)],
                   prefers_first)


def _authorization(user: str, password: str) -> bytes:
    if ":" in user:
        raise InterfaceError("a user name cannot contain a colon; pass the password separately")
    if password and not user:
        raise InterfaceError("a password was given without a user")
    login = f"{user}:{password}".encode(errors="surrogateescape")
    return b"Authorization: Basic %b\r\n" % base64.b64encode(login) if user else b""


def _make_context(ca_file: File, cert_file: File, key_file: File) -> ssl.SSLContext:
    if key_file and not cert_file:
        raise InterfaceError("key_file was given without cert_file")
    try:
        context = ssl.create_default_context(cafile=ca_file and os.fspath(ca_file))
    except OSError as error:
        raise InterfaceError(f"ca_file {str(ca_file)!r} is not a PEM certificate in ASCII or "
                             f"UTF-8: {error}") from None
    try:
        if cert_file:
            context.load_cert_chain(cert_file, key_file, password="")
    except OSError as error:
        raise InterfaceError(f"cert_file {str(cert_file)!r} and key_file are not a PEM certificate "
                             f"and its key without a passphrase: {error}") from None
    return context
