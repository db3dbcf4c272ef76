"""Sends one Hrana request, and repeats it on other nodes until its outcome is known."""
from __future__ import annotations

import json
from collections.abc import Callable
from json.encoder import encode_basestring  # type: ignore[attr-defined]
from typing import Any

from . import _session
from ._cancellation import is_cancelled, shielded
from ._cluster import Cluster, ClusterBackoff
from ._errors import TRANSIENT_CODES, OutcomeUnknownError
from ._http import NetworkError, Node, Response
from ._identity import WrongChoice, WrongCluster
from ._old_reasons import reason_in_message
from ._spool import Spool, SpoolError, decode_json

Result = dict[str, Any]  # Its "rows" are a list, or a Spool.
# Is called if a request gets no response, and returns whether it has claimed the transaction.
Claim = Callable[["Call"], bool]

# After these codes, the same request may succeed later or on another node.
UNSETTLED_CODES = ("OUTCOME_UNKNOWN", "UNAVAILABLE", "SQLITE_BUSY")
# This code is the client's own. The request was not sent, because its cluster has been replaced.
REPLACED = "CLUSTER_REPLACED"
# So is this one. The transaction has moved to a new stream, to which the request must go again.
CLAIMED = "CLAIMED"
# This reason says that the server may have dropped the request's key, and so has run nothing.
_KEY_EXPIRED = "key-expired"
_KEY_REUSED = "IDEMPOTENCY_KEY_REUSED"
_scan_json = json.JSONDecoder().raw_decode
_CODES_OF_LOSS = ("STREAM_EXPIRED", "BATON_REUSED")
_EMPTY_TRANSACTION = [b'{"sql":"BEGIN IMMEDIATE"}', b'{"sql":"COMMIT"}']
_EMPTY_COMMIT_OPTION = b"X-Lockstep-Options: empty-commit\r\n"


def format_request(baton: str | None, statements: list[bytes], closes: bool = False) -> bytes:
    """Returns a request in which each statement runs only if the one before it succeeded."""
    if len(statements) == 1:
        request = b'{"type":"execute","stmt":%b}' % statements[0]
    else:
        request = b'{"type":"batch","batch":{"steps":[%b]}}' % b",".join([
            b'{"condition":{"type":"ok","step":%d},"stmt":%b}' % (index - 1, statement) if index
            else b'{"stmt":%b}' % statement for index, statement in enumerate(statements)])
    return b'{"baton":%b,"requests":[%b,{"type":"get_autocommit"}%b]}' % (
        b"null" if baton is None else encode_basestring(baton).encode(), request,
        b',{"type":"close"}' if closes else b"")


def with_member(json_object: bytes, name: bytes, text: str) -> bytes:
    """Adds a member to a request or a statement."""
    return b'{"%b":%b,%b' % (name, encode_basestring(text).encode(), json_object[1:])


class Reply:
    """The results of the statements that succeeded, and the error that stopped the rest."""

    __slots__ = ("baton", "results", "code", "message", "has_run", "in_transaction",
                 "used_writer", "is_stream_lost", "size", "reason", "is_replayed", "extended_code",
                 "has_new_stream", "is_unanswered", "ticket", "stamps")

    def __init__(self, code: str = "", message: str = "") -> None:
        self.baton: str | None = None
        self.results: list[Result] = []
        self.code, self.message = code, message
        self.extended_code: int | None = None  # Release 0.5.0 does not tell.
        self.has_run = False  # If false, the request failed as a whole.
        self.in_transaction = False
        self.size = 0  # The bytes of the response's JSON.
        self.used_writer: bool | None = None  # Release 0.3.0 does not tell.
        # The stream's node is gone, or a response was lost. The server did not decide to abort.
        self.is_stream_lost = code in _CODES_OF_LOSS
        self.has_new_stream = False  # The baton continues a lost stream, even if nothing failed.
        self.reason = ""  # Why the stream or transaction ended.
        self.is_replayed = False
        self.is_unanswered = False  # No response has arrived.
        # These two are for a claim. The stamps are by the position of their statement, as text.
        self.ticket = ""
        self.stamps: dict[str, str] | None = None

    @property
    def is_intended(self) -> bool:
        """An operator or a limit has ended the transaction, which the client must not hide."""
        return self.reason not in ("", "fault")

    @property
    def is_final(self) -> bool:
        """No other attempt with this key can commit. Release 0.4.0 replays without a baton."""
        return self.is_replayed or (self.has_run and self.baton is None)


def _last_rows(body: bytes) -> bytes:
    """Returns the rows of a response's last result as the server wrote them, for Spool.digest."""
    # A quote inside a JSON string is escaped, so this finds only the name of a member.
    text = body[body.rindex(b'"rows":') + len(b'"rows":'):].decode().lstrip()
    return text[:_scan_json(text)[1]].encode()


def _parse(node: Node, response: Response, spools_rows: bool) -> Reply:
    reply = Reply()
    try:
        body = decode_json(response.body.decode())
        if response.status != 200 or (response.parts and "results" not in body):
            return Reply(str(body["code"]), str(body["message"]))
        first, state = body["results"][:2]
        reply.baton, reply.has_run, reply.size = body["baton"], True, len(response.body)
        reply.in_transaction = not state["response"]["is_autocommit"]
        reply.used_writer = state["response"].get("used_writer")
        reply.ticket, reply.stamps = body.get("ticket", ""), body.get("stamps")
        reply.has_new_stream = b"\r\nx-lockstep-stream: lost" in response.head
        error = first.get("error")
        if error is None and first["response"]["type"] == "execute":
            reply.results.append(first["response"]["result"])
        elif error is None:
            batch = first["response"]["result"]
            reply.results = [each for each in batch["step_results"] if each is not None]
            error = next((each for each in batch["step_errors"] if each is not None), None)
        if error is not None:
            reply.code, reply.message = error["code"], error["message"]
            reply.extended_code = error.get("extended_code")
            reply.is_stream_lost = reply.code in _CODES_OF_LOSS or reply.has_new_stream
        elif response.parts or spools_rows:
            parts = reply.results[-1]["rows"] = response.parts or Spool()
            parts.add(_last_rows(response.body))
            reply.size += parts.size
        return reply
    except (ValueError, LookupError, TypeError, AttributeError):
        if response.status == 413:
            return Reply("NOT_LOCKSTEP",
                         f"the request is too large for the proxy at {node.url}, which responded "
                         "with status 413. Raise its limit, such as client_max_body_size in nginx, "
                         "or send less at once")
        # A proxy's error page does not tell whether the node got the request.
        is_refusal = 300 <= response.status < 500 and response.status != 408
        shown = response.body.partition(b'"stamp')[0][:200]  # A stamp has a seed of random().
        return Reply("NOT_LOCKSTEP" if is_refusal else "OUTCOME_UNKNOWN",
                     f"{node.url} responded with status {response.status} and "
                     f"{shown!r}, which is not a response of Lockstep's protocol")


def _reason(reply: Reply, response: Response) -> str:
    """Only for a server that sends no header is the reason taken from the message."""
    reason = response.header("x-lockstep-reason")
    if reason or reply.code not in TRANSIENT_CODES:
        return reason
    return reason_in_message(reply.message)


class Call:
    """The attempts to run one list of statements, which share one time limit and one cluster."""

    def __init__(self, cluster: Cluster, backoff: ClusterBackoff, node: Node | None,
                 cluster_id: str, reads_in_session: bool = False) -> None:
        self.node = node  # Gets the next attempt. None lets the cluster choose.
        self.cluster_id = cluster_id  # If it is empty, the first attempt sets it.
        self.backoff = backoff
        self.met_silence = False  # An attempt has waited for node_timeout in vain.
        self.is_in_doubt = False  # The time is up for reads of which an attempt may have run.
        self.spools_rows = False  # The last result becomes a Spool, even if it is not in parts.
        self.has_tried_claim = False
        # If this is set, commit() has returned CLAIMED, and the old stream may still commit with
        # this key. The same statements must then go to commit_again().
        self.first_key = b""
        self._cluster = cluster
        self._reads_in_session = reads_in_session
        self._tls_refusals: set[Node] = set()

    def _post(self, node: Node, request: bytes, cluster_id: str, key: bytes,
              may_be_empty: bool) -> Response:
        """Only the first attempt reads at the session level, so every repeat is linearizable."""
        ticket = _session.begin(cluster_id, self._reads_in_session)
        self._reads_in_session = False
        headers = ticket.headers + _EMPTY_COMMIT_OPTION if may_be_empty else ticket.headers
        response, may_have_run = None, True
        try:
            response = node.post(b"/v3/pipeline", request, cluster_id, key, may_be_slow=True,
                                 headers=headers)
            return response
        except NetworkError as error:
            may_have_run = error.was_sent
            raise
        finally:
            if may_have_run:
                _session.end(ticket, cluster_id, response)

    def attempt(self, request: bytes, key: bytes = b"", is_quick: bool = False,
                may_be_empty: bool = False) -> Reply:
        """A quick request, such as a rollback, gets neither a session's position nor extra time."""
        cluster, identity = self._cluster, self._cluster.identity
        try:
            node = self.node = cluster.choose(self.node)
        except WrongChoice as error:
            return Reply("WRONG_CLUSTER", str(error))
        except WrongCluster as error:
            return Reply("UNAVAILABLE", str(error))
        current = identity.id
        self.cluster_id = self.cluster_id or current
        if self.cluster_id != current:
            return Reply(REPLACED, f"cluster {self.cluster_id} was replaced by cluster {current}")
        is_silence, response = False, None
        try:
            response = (node.post(b"/v3/pipeline", request, current, may_be_slow=False)
                        if is_quick else self._post(node, request, current, key, may_be_empty))
            reply = _parse(node, response, self.spools_rows)
            reply.reason = _reason(reply, response) if reply.code else ""
            reply.is_replayed = reply.has_run and response.header("x-lockstep-replayed") == "true"
            cluster.keys.note(response)
            if reply.code == "WRONG_CLUSTER":
                reply.code = "UNAVAILABLE"
                identity.check(node, response)
            elif not (current and identity.is_established):
                self.cluster_id = current or response.cluster_id
                identity.note(node, response)
        except WrongCluster as error:
            reply = Reply("UNAVAILABLE", str(error))
        except SpoolError as error:  # The socket is closed, and with it the stream.
            return Reply("SQLITE_FULL", str(error))
        except NetworkError as error:
            is_silence = error.is_silence
            self.met_silence |= is_silence
            reply = Reply("OUTCOME_UNKNOWN" if error.was_sent else "UNAVAILABLE", str(error))
            if error.is_tls_refusal and (not error.was_sent or error.is_handshake_alert):
                self._tls_refusals.add(node)
                is_final = len(self._tls_refusals) == len(cluster.nodes)
                reply = Reply("TLS_REFUSED" if is_final else reply.code,
                              f"{error}; check tls, ca_file, cert_file and key_file")
            reply.is_unanswered = reply.code != "TLS_REFUSED"
        if reply.code in ("OUTCOME_UNKNOWN", "UNAVAILABLE", "TRANSACTION_ABORTED", "SQLITE_BUSY"):
            token = response.header("x-lockstep-node") if response else ""
            if is_silence or not (is_cancelled() or reply.reason == _KEY_EXPIRED):
                cluster.report_failure(node, is_silence, token)
            if not reply.has_run:
                reply.message += identity.describe_strangers()
                self.node = None
        return reply

    def send(self, request: bytes, claim: Claim | None = None) -> Reply:
        """Sends a request that cannot commit.

        Repeating it is safe in a transaction too, because the server accepts a baton only once.
        """
        while True:
            reply = self.attempt(request)
            if claim and self._try_claim(claim, reply):
                return Reply(CLAIMED)
            if reply.has_run or reply.code not in UNSETTLED_CODES:
                return reply
            if not self.backoff.wait():
                return reply

    def read(self, request: bytes) -> Reply:
        """Sends reads outside a transaction. They have a key, because a function in one may write.

        Unlike commit(), it never uses the key up, which needs the writer and its permission.
        """
        # Most reads store no key, so a newer index is fetched only if the old one has been refused.
        has_old_index, key = self._has_stale_index(), self._make_key()
        is_in_doubt = False
        while True:
            reply = self.attempt(request, key)
            code = reply.code
            if reply.reason == _KEY_EXPIRED and has_old_index and not is_in_doubt:
                if failure := self._refresh_index():
                    return failure
                has_old_index, key = False, self._make_key()
                continue
            if reply.reason == _KEY_EXPIRED:
                self.is_in_doubt = is_in_doubt
                return Reply(code if is_in_doubt else "STREAM_EXPIRED", reply.message)
            is_in_doubt = is_in_doubt or code == "OUTCOME_UNKNOWN"
            if code != REPLACED and (
                    code not in TRANSIENT_CODES or code == "STREAM_EXPIRED" or reply.is_final):
                return reply
            if not is_in_doubt and (reply.has_run or code not in UNSETTLED_CODES):
                return reply
            if code == REPLACED or not self.backoff.wait():
                self.is_in_doubt = is_in_doubt
                return Reply("OUTCOME_UNKNOWN", reply.message) if is_in_doubt else reply
            self.node = None

    def commit(self, request: bytes, in_transaction: bool, claim: Claim | None = None,
               may_be_empty: bool = False) -> Reply:
        """Sends a request that can commit. An error in the reply is final for all attempts.

        With `may_be_empty`, the server stores no key if the transaction has changed nothing.
        """
        if not in_transaction and (unavailable := self._refresh_index()):
            return unavailable
        key = self._make_key()
        is_in_doubt = False
        failure: Reply | None = None  # The request's last error of its own.
        while True:
            reply = self.attempt(request, key, may_be_empty=may_be_empty)
            code = reply.code
            if reply.reason == _KEY_EXPIRED:
                if is_in_doubt:
                    raise self._unknown(reply)
                return Reply("STREAM_EXPIRED", reply.message)  # The caller tries a newer key.
            if code == "OUTCOME_UNKNOWN":
                is_in_doubt = True
            elif code == REPLACED and is_in_doubt:
                raise self._unknown(reply)  # The new cluster may have lost the commit and its key.
            elif not code or code == "STREAM_EXPIRED" or reply.is_final:
                return reply
            elif code == "ALREADY_COMMITTED":
                return reply
            elif reply.has_run or code not in ("UNAVAILABLE", "SQLITE_BUSY"):
                # Only one attempt can run on the stream of a transaction.
                has_used_baton = in_transaction and reply.has_run and code not in TRANSIENT_CODES
                # An earlier _revoke() whose response was lost may have taken the key.
                if failure is None or code != _KEY_REUSED:
                    failure = reply
                if not is_in_doubt or has_used_baton or self._revoke(key, failure):
                    return failure
            if claim and self._try_claim(claim, reply):
                self.first_key = key if is_in_doubt else b""
                return Reply(CLAIMED)
            if not self.backoff.wait():
                if is_in_doubt:
                    raise self._unknown(reply, self._settle(key) if is_cancelled() else None)
                return reply
            if reply.has_run:
                self.node = None

    def _try_claim(self, claim: Claim, reply: Reply) -> bool:
        if not reply.is_unanswered or self.has_tried_claim or not self.backoff.seconds_left():
            return False
        self.has_tried_claim = True
        if claim(self):
            return True
        self.node = None
        return False

    def open_claim(self, request: bytes, lost: Node) -> Reply:
        """Sends the first request of a claim to the next node after `lost` that takes it.

        Looking for the leader would take until the election is over, and lose the first place.
        """
        nodes = self._cluster.nodes
        position = nodes.index(lost)
        for self.node in nodes[position + 1:] + nodes[:position]:
            if (reply := self.continue_claim(request)).code != "UNAVAILABLE":
                break
        return reply

    def continue_claim(self, request: bytes) -> Reply:
        """Sends a request of a claim, at most once."""
        if not self.backoff.seconds_left():
            return Reply("UNAVAILABLE", "the call has ended")
        return self.attempt(request)

    def commit_again(self, request: bytes) -> Reply:
        """Makes one attempt on the claim's stream. If `first_key` stays set, call settle_both().

        The first commit is stopped only by its key. So this one must have that key, and must store
        it even if it changes nothing.
        """
        reply = self.attempt(request, self.first_key)
        if not reply.code or reply.is_replayed or reply.code == "ALREADY_COMMITTED":
            self.first_key = b""
        return reply

    def settle_both(self, request: bytes, last: Reply) -> Reply:
        """Follows the error `last` of commit_again(), and the rollback of that transaction.

        Returns the stored response if either commit has taken effect, or STREAM_EXPIRED if neither
        ever will. Looking the key up would fence only one of the streams, so this uses the key up.
        """
        key, self.first_key = self.first_key, b""
        while True:
            self.node = None
            reply = self.attempt(format_request(None, _EMPTY_TRANSACTION), key)
            if not reply.code:
                reply = Reply("STREAM_EXPIRED", last.message)
                reply.reason = last.reason  # An intended end must keep the caller from a repeat.
                return reply
            if reply.code == _KEY_REUSED:
                reply = self.attempt(request, key)
                if reply.is_final or reply.code == "ALREADY_COMMITTED":
                    return reply
            if reply.code not in TRANSIENT_CODES or reply.reason == _KEY_EXPIRED or (
                    not self.backoff.wait()):
                raise self._unknown(last, reply)

    def _has_stale_index(self) -> bool:
        return self._cluster.keys.is_stale(self.cluster_id or self._cluster.identity.id)

    def _refresh_index(self) -> Reply | None:
        """Returns the error if no node has responded in time."""
        while self._has_stale_index():
            reply = self.attempt(format_request(None, [], closes=True), is_quick=True)
            if reply.code not in UNSETTLED_CODES:
                break
            if self._has_stale_index() and not self.backoff.wait():
                return Reply("UNAVAILABLE", reply.message)
        return None

    def _make_key(self) -> bytes:
        return self._cluster.keys.make(self.cluster_id or self._cluster.identity.id)

    def _revoke(self, key: bytes, failure: Reply) -> bool:
        """Uses the key up, so that an earlier attempt that is still under way cannot commit.

        The server stores only some errors with the key, and not those of a statement that it could
        not prepare as a read. Returns false if an attempt has used the key, or may still use it.
        """
        reply = self.attempt(format_request(None, _EMPTY_TRANSACTION), key)
        if reply.reason == _KEY_EXPIRED or (
                reply.code and reply.code not in TRANSIENT_CODES | {_KEY_REUSED}):
            raise self._unknown(failure, reply)
        return not reply.code

    def _settle(self, key: bytes) -> Reply | None:
        """Keeps a cancelled write that got no response from committing after a later call.

        Returns the error if that has failed.
        """
        with shielded():
            while True:
                reply = self.attempt(format_request(None, _EMPTY_TRANSACTION), key)
                if reply.code not in TRANSIENT_CODES or reply.reason == _KEY_EXPIRED or (
                        not self.backoff.wait()):
                    return reply if reply.code else None
                self.node = None

    def _unknown(self, last: Reply, obstacle: Reply | None = None) -> OutcomeUnknownError:
        message = ("the outcome of the commit is unknown: it may or may not take effect, so check "
                   f"the data before you repeat it. The last attempt failed with: {last.message}")
        if obstacle is not None:
            message += (". The request that should settle the outcome failed with: "
                        + obstacle.message)
        error = OutcomeUnknownError(message)
        error.code = "OUTCOME_UNKNOWN"
        return error
