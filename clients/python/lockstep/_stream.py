"""The state of one connection: its stream, its transaction and its PRAGMAs.

A stream that is lost is replaced by a new one with the same PRAGMAs, on which its open transaction
is repeated. While the fate of the stream is unknown, the repeat is a claim. A transaction that is
lost for good refuses statements until it is ended, so that its rest never commits by itself.
"""
from __future__ import annotations

import contextlib
import copy
import os
from collections.abc import Callable
from contextvars import ContextVar

from ._cancellation import is_cancelled, shielded
from ._clock import monotonic
from ._cluster import Cluster, ClusterBackoff
from ._counters import Counters
from ._errors import (TRANSIENT_CODES, Error, OperationalError, OutcomeUnknownError,
                      RetryableError, server_error)
from ._hrana import (CLAIMED, REPLACED, UNSETTLED_CODES, Call, Reply, Result, format_request,
                     with_member)
from ._http import Node
from ._record import Record, Run, Start, is_recordable
from ._sql import Kind, Sql, Statement, parse
from ._temp_objects import TempObjects
from ._values import bind

_ROLLBACK = b'{"sql":"ROLLBACK"}'
_ROLLBACK_ATTEMPTS = 3
_BEGIN_EXCLUSIVE = parse("BEGIN EXCLUSIVE")
_BEGIN_IMMEDIATE, _LOCK = parse("BEGIN IMMEDIATE"), parse("SAVEPOINT lockstep_lock")
_MAIN_TABLE = parse("SELECT 1 FROM main.sqlite_master "
                    "WHERE type <> 'trigger' AND name = ? COLLATE NOCASE")
_STREAM_LOST = "the transaction has no effect, because it was lost, for example with its node"
_OBJECTS_LOST = "the connection lost its TEMP objects and attached databases; create them again"

# While this list is not empty, the next transaction takes its item and begins with BEGIN EXCLUSIVE.
lock_request: ContextVar[list[bool] | None] = ContextVar("lockstep_lock_request", default=None)
# The earlier attempts of a retry function have found no node since this time.
outage_start: ContextVar[float | None] = ContextVar("lockstep_outage_start", default=None)


class _Mismatch(Exception):
    """Ends an attempt to repeat a transaction. Without an `obstacle`, another may succeed."""

    def __init__(self, obstacle: str, is_stream_lost: bool = False) -> None:
        super().__init__(obstacle)
        self.obstacle, self.is_stream_lost = obstacle, is_stream_lost


class Stream:
    """Is used by one thread at a time."""

    def __init__(self, cluster: Cluster, timeout: float, reads_in_session: bool = False) -> None:
        self.cluster, self.timeout = cluster, timeout
        self.reads_in_session = reads_in_session
        self.first_contact_timeout: float | None = None  # See ClusterBackoff.
        self.counters = Counters()
        self.temp_objects = TempObjects()
        self.observers: list[Callable[[Sql], None]] = []  # Each sees a statement before it is sent.
        self._pid = os.getpid()
        self._baton: str | None = None
        self._owner: Node | None = None  # The node that ran the last request.
        self._cluster_id = ""  # The cluster that ran the last request, if the stream still exists.
        self._settings: dict[str, Statement] = {}
        self._unsent_settings: dict[str, Statement] = {}
        self._unsent_begin: Statement | None = None
        self._is_open = False  # The server may have a transaction for `_baton`.
        self._record: Record | None = None  # That of the open transaction, if it can be repeated.
        self._is_too_large = False  # The open transaction has outgrown its record.
        self._began_with_savepoint = self._began_with_lock = False
        self._has_written = False  # These two describe the current transaction.
        self._uses_writer = False  # As the server tells. With release 0.3.0, first words decide.
        self._failure: tuple[type[Error], str, str] | None = None  # Class, code and message.
        self._has_objects = False
        self._has_lost_objects = False  # The application has yet to be told.

    @property
    def in_transaction(self) -> bool:
        return self._is_open or self._unsent_begin is not None or self._failure is not None

    @property
    def can_restart(self) -> bool:
        """No statement is known to have written, and ending the transaction hides no error."""
        return not self._has_written and not self._failure

    @property
    def holds_writer(self) -> bool:
        """If it does, even a SELECT of the open transaction may have written."""
        return self._is_open and self._uses_writer

    @property
    def is_untouched(self) -> bool:
        """No statement has run in the current transaction, if there is one."""
        return not self._is_open and not self._failure

    def new_backoff(self) -> ClusterBackoff:
        return ClusterBackoff(self.cluster, self.timeout, self.first_contact_timeout)

    def begin_with_next(self, sql: Sql) -> None:
        self._has_written = False
        self._uses_writer = self._began_with_lock = sql.kind is not Kind.BEGIN_DEFERRED
        self._unsent_begin = sql, sql.json + b"}"

    def take_writer(self) -> None:
        """Makes the open transaction take the writer, unless it has written or locked."""
        if not self.in_transaction or self._uses_writer or self._failure:
            return
        if self.is_untouched:
            self.begin_with_next(_BEGIN_IMMEDIATE)
        else:
            self.execute(_LOCK, _LOCK.json + b"}", [])

    def value_of(self, setting: str) -> int:
        """Returns the value that the application has given a PRAGMA, or 0."""
        return self._settings[setting][0].value if setting in self._settings else 0

    def execute(self, sql: Sql, statement: bytes, results: list[Result]) -> None:
        """Runs a statement of any kind. Appends its result, unless it needed no request."""
        kind = sql.kind
        if kind is not Kind.READ and kind is not Kind.WRITE:
            self._check_process()
            if not self.in_transaction:
                if kind is Kind.BEGIN_DEFERRED:
                    return self.begin_with_next(sql)
                if kind is Kind.SWITCH:
                    self._settings[sql.setting] = sql, statement
                    self._unsent_settings[sql.setting] = sql, statement
                    return
            elif kind is Kind.ROLLBACK:
                return self.rollback()
            elif kind is Kind.COMMIT and (self._failure or not self._is_open):
                failure = self._failure
                self.rollback()
                if failure:
                    raise server_error(failure[1], failure[2], failure[0])
                return
            elif kind is Kind.ROLLBACK_TO and self._failure:
                return  # The error that is unwinding nested blocks stays the only one.
        self.run([(sql, statement)], results)
        if sql.setting and not (sql.setting == "foreign_keys" and self._is_open):
            self._settings[sql.setting] = sql, statement

    def may_follow(self, previous: Sql, sql: Sql) -> bool:
        """Tells whether a read or a write can share the request of the one before it."""
        if self.counters.is_lost_for(sql):
            return False  # The earlier statements may make the counter right again.
        return not self.temp_objects.has_lost or (sql is previous and sql.writes_rows)

    def run(self, statements: list[Statement], results: list[Result]) -> None:
        """Runs statements in one request until one fails, and appends the results of the others.

        If there are several, all are reads or writes, and may_follow() holds for them.
        """
        self._check_process()
        if self._failure:
            kind, code, message = self._failure
            raise server_error(code, f"{message}. Statements are refused until rollback()", kind)
        if is_cancelled():
            raise server_error("SQLITE_INTERRUPT", "the statement did not run, because the task "
                               "that awaited it was cancelled")
        for observe in self.observers:
            for sql, _ in statements:
                observe(sql)
        objects, earlier, commits = self.temp_objects, len(results), not self.in_transaction
        try:
            # After a loss that the application has yet to be told of, the statement fails for that.
            if objects.has_lost and not self._has_lost_objects:
                guarded = objects.guard(statements[0][0], self._is_in_main)
                if guarded is not statements[0][0]:
                    statements = [(guarded, bind(guarded))]
            self._send(statements, results)
            commits = True
        finally:
            for sql, _ in statements[:len(results) - earlier]:
                objects.note_success(sql)
            if self._failure or not self.in_transaction:
                self._settle_objects(commits)

    def _is_in_main(self, name: str) -> bool:
        results: list[Result] = []
        self._send([(_MAIN_TABLE, bind(_MAIN_TABLE, [name]))], results)
        return bool(results[0]["rows"])

    def _settle_objects(self, commits: bool) -> None:
        """Follows a transaction. Without its last TEMP object, a connection can fail over again."""
        objects = self.temp_objects
        objects.commit() if commits else objects.roll_back()
        if (self._has_objects or self._has_lost_objects) and not (
                self._is_open or objects.may_exist):
            self._has_objects = self._has_lost_objects = False

    def _report_lost_objects(self) -> str:
        self._has_lost_objects = False
        self.temp_objects.note_loss()
        return _OBJECTS_LOST

    def _send(self, statements: list[Statement], results: list[Result]) -> None:
        if self._unsent_begin and (wanted := lock_request.get()) and wanted.pop():
            self.begin_with_next(_BEGIN_EXCLUSIVE)
        head, was_in_transaction = statements[0][0], self.in_transaction
        first = head.kind
        if not was_in_transaction:
            self._has_written = self._uses_writer = False
            self._began_with_lock = first is Kind.BEGIN
        only_reads = first is Kind.READ and (
            len(statements) == 1 or all(sql.kind is Kind.READ for sql, _ in statements))
        if not (only_reads or first is Kind.COMMIT or first is Kind.BEGIN or head.setting):
            self._has_written = True
        # The reads of a snapshot are valid whatever becomes of the COMMIT.
        ends_snapshot = first is Kind.COMMIT and was_in_transaction and not (
            self._uses_writer or self._has_objects)
        if self._is_open:
            commits = (first is Kind.COMMIT and not ends_snapshot) or (
                first is Kind.RELEASE and self._began_with_savepoint)
        else:
            self._began_with_savepoint = first is Kind.SAVEPOINT and not self._unsent_begin
            commits = not self._unsent_begin and (first is Kind.READ or first is Kind.WRITE)
        # A statement that creates a TEMP object ends the record only once it has run.
        if self._record and (ends_snapshot or self._record.is_stale or (
                commits and self._record.has_only_locked) or not (
                is_recordable(head) or head.creates_objects)):
            self._record = None
        call = Call(self.cluster, self.new_backoff(), None, self._cluster_id, self.reads_in_session)
        is_too_large = self._is_open and self._is_too_large
        self.temp_objects.is_commit_in_doubt = commits
        try:
            with shielded() if commits and self._is_open else contextlib.nullcontext():
                reply = self._run(call, statements, commits, only_reads, results)
        except Error as error:
            self.temp_objects.is_commit_in_doubt = isinstance(error, OutcomeUnknownError)
            if isinstance(error, OutcomeUnknownError):
                self._replace()
            raise
        except BaseException:
            self._interrupt(was_in_transaction or self.in_transaction, commits)
            raise
        self.temp_objects.is_commit_in_doubt = reply.code == "ALREADY_COMMITTED"
        if ends_snapshot and reply.code in TRANSIENT_CODES:
            self.temp_objects.commit()
            self.rollback()
        elif reply.code:
            raise self._error_of(reply, call, was_in_transaction, first is Kind.COMMIT,
                                 is_too_large)

    def _run(self, call: Call, statements: list[Statement], commits: bool, only_reads: bool,
             results: list[Result]) -> Reply:
        was_open = self._is_open
        while True:
            if self._has_lost_objects:
                raise OperationalError(self._report_lost_objects())
            self.counters.check(statements)
            call.node = self._owner if was_open or self._has_objects else None
            settings = list(self._unsent_settings.values())
            sent = [self._unsent_begin, *statements] if self._unsent_begin else statements
            request = format_request(self._baton, [json for _, json in settings + sent])
            record = self._record if was_open else None
            claim = self._claim if record and record.run.ticket else None
            if not commits:
                reply = call.send(request, claim)
            elif call.first_key:
                reply = self._commit_again(request, call)
            elif not only_reads:
                # Without a stored key, a lost node means a repeat. That must be possible, and
                # is not worth the risk for a transaction that has reported changes.
                reply = call.commit(request, was_open, claim, may_be_empty=bool(
                    record and not record.has_changed_rows and sent[-1][0].kind is Kind.COMMIT))
            elif not self._has_objects:
                reply = call.read(request)
            else:
                # These reads run on the writer, which would store each result with its key. The
                # baton is accepted once and the stream's loss is an error, so none can run twice.
                reply = call.send(request)
                call.is_in_doubt = not reply.has_run and reply.code in UNSETTLED_CODES
            if reply.code == CLAIMED:
                continue
            if reply.code == REPLACED:
                self._replace()
                call.cluster_id = ""
                if was_open:
                    return Reply("TRANSACTION_ABORTED",
                                 f"{_STREAM_LOST}: {reply.message}. Run it again")
                continue
            # Only STREAM_EXPIRED proves that a commit has had no effect, and never will have.
            if was_open and self._record and reply.is_stream_lost and not reply.results and (
                    not commits or reply.code == "STREAM_EXPIRED") and not reply.is_intended:
                if not (obstacle := self._repeat(self._record, call)):
                    continue
                self._record = None
                return Reply(reply.code if commits else "TRANSACTION_ABORTED",
                             f"{_STREAM_LOST}. {obstacle}. Run it again")
            done = reply.results[len(settings) + len(sent) - len(statements):]
            is_transient = reply.code in TRANSIENT_CODES
            baton = self._baton
            may_restart = is_transient and reply.has_run and not (
                was_open or commits or self._has_objects)
            counters = copy.copy(self.counters) if may_restart else None
            self._note(reply, call, is_transient)
            if not was_open and reply.has_run and self._is_open:
                self._record = Record(Start(baton, list(self._settings.values()), settings),
                                      self.counters.last_rowid)
                self._is_too_large = False
            self._note_in_record(sent, reply, len(settings))
            if was_open or not is_transient or commits:
                self._note_results(statements, done)
                results += done
                statements = statements[len(done):]
                if reply.code and reply.has_run and statements and self._baton:
                    self.counters.note_failure(statements[0][0], reply.code)
            if was_open or not is_transient:
                if reply.has_run:
                    self._unsent_begin = None
                return reply
            # The application has seen nothing of this transaction, so it can start again.
            self._end_on_server()
            # A rollback does not restore the server's counters, but the earlier baton has them.
            if counters and (done or not self._baton):
                self._baton, self.counters = baton, counters
                self._unsent_settings = {sql.setting: (sql, json) for sql, json in settings}
            # STREAM_EXPIRED gives the reason for an earlier end, not for that of this statement.
            was_stopped = reply.is_intended and reply.code != "STREAM_EXPIRED" and (
                reply.reason != "idle")
            if call.is_in_doubt or was_stopped or not call.backoff.wait():
                return reply

    def _repeat(self, record: Record, call: Call) -> str:
        """Continues a lost transaction on a new stream. Returns "", or why that is not possible.

        A trigger or a default may call last_insert_rowid(), so the repeat starts from the baton
        before the transaction. The node that has already seen that baton refuses it once.
        """
        counters, obstacle = copy.deepcopy(self.counters), ""
        while not obstacle:
            self._replace()
            if not call.backoff.wait():
                return f"No node could repeat it within {self.timeout:g} s"
            try:
                self._baton = record.start.baton
                self._send_record(record, call)
                self._unsent_settings.clear()
                if record.start.has_counters:
                    self.counters = counters
                return ""
            except _Mismatch as mismatch:
                if not mismatch.is_stream_lost:
                    self._end_on_server()
                obstacle = mismatch.obstacle
            finally:
                self.counters.last_rowid = counters.last_rowid
        self._replace()
        return obstacle

    def _claim(self, call: Call) -> bool:
        """Continues the transaction at another node, although its stream may still be there."""
        record, owner = self._record, self._owner
        if not record or not owner or len(self.cluster.nodes) == 1:
            return False
        return_to_stream = self._save_stream()
        try:
            self._baton, self._is_open = record.start.baton, False
            self._send_record(record, call, owner)
        except BaseException as error:
            return_to_stream()
            if isinstance(error, _Mismatch):
                return False
            raise
        return True

    def _commit_again(self, request: bytes, call: Call) -> Reply:
        """Two streams have the transaction, and the commit of the old one is in doubt."""
        reply = call.commit_again(request)
        if not call.first_key:
            return reply
        return_to_stream = self._save_stream()
        if reply.baton:
            self._note_stream(reply, call)
        return_to_stream()  # Using the key up needs the writer, which a failed COMMIT can hold.
        return call.settle_both(request, reply)

    def _save_stream(self) -> Callable[[], None]:
        """Returns a function that rolls back the stream of that time, and restores this state."""
        saved = (self._baton, self._owner, self._cluster_id, self._is_open,
                 dict(self._unsent_settings), copy.deepcopy(self.counters))

        def restore() -> None:
            try:
                self._end_on_server()
            finally:
                (self._baton, self._owner, self._cluster_id, self._is_open, self._unsent_settings,
                 self.counters) = saved
        return restore

    def _send_record(self, record: Record, call: Call, lost_owner: Node | None = None) -> None:
        """Sends one request at a time, so that nothing runs after a result has differed.

        With `lost_owner`, it makes a claim.
        """
        start, run, call.node = record.start, Run(), None
        settings = [json for _, json in start.unsent_settings]
        for number, request in enumerate(record.requests):
            if not start.has_counters and not lost_owner and (
                    name := self.counters.find_lost(request.statements)):
                raise _Mismatch(f"The client cannot repeat it, because it calls {name}()")
            body = format_request(self._baton, settings + (
                record.run.stamped(number, request) if lost_owner
                else [json for _, json in request.statements]))
            call.spools_rows = request.has_parts  # The writer sends no result in parts.
            if not lost_owner:
                reply = call.send(body)
            elif number == 0:
                reply = call.open_claim(with_member(body, b"claim", record.run.ticket), lost_owner)
            else:
                reply = call.continue_claim(body)
            call.spools_rows = False
            if reply.baton:
                self._note_stream(reply, call)
            if reply.code == REPLACED:
                raise _Mismatch(f"The client cannot repeat it, because {reply.message}")
            # A stream whose TEMP objects were dropped may still have been bound to its node. A
            # baton with which the request has run is still good, even if that stream has expired.
            is_refused = reply.code == "STREAM_EXPIRED" and not reply.has_run
            if number == 0 and not lost_owner and (reply.has_new_stream or is_refused):
                record.start = Start(None, start.settings, start.settings, has_counters=False)
            passing = TRANSIENT_CODES if number == 0 else UNSETTLED_CODES
            if reply.is_stream_lost or reply.code in passing:
                raise _Mismatch("", reply.is_stream_lost)
            if not request.is_matched_by(reply, len(settings)):
                raise _Mismatch("When the client repeated it, its results differed"
                                + (f": {reply.message}" if reply.code else ""))
            if not lost_owner:
                self._note_results(request.statements, reply.results[len(settings):])
            run.note(number, reply, len(settings))
            settings = []
        record.run = run

    def _note_in_record(self, sent: list[Statement], reply: Reply, skipped: int) -> None:
        if not self._is_open or self._has_objects:
            self._record = None
        elif reply.has_run:
            # A commit that has failed a deferred constraint could succeed if it were repeated.
            has_failed_commit = reply.code and sent[-1][0].kind in (Kind.COMMIT, Kind.RELEASE)
            if self._record and (has_failed_commit or not self._record.add(sent, reply, skipped)):
                self._is_too_large = self._record.is_too_large
                self._record = None

    def _note_stream(self, reply: Reply, call: Call) -> None:
        self._baton, self._is_open = reply.baton, reply.in_transaction
        self._owner, self._cluster_id = call.node, call.cluster_id
        if reply.used_writer is None:
            self._uses_writer = self._uses_writer or self._has_written or self._began_with_lock
        elif reply.used_writer and not self._uses_writer:
            self._uses_writer = True
            # Without a lock or TEMP objects, only a statement that writes needs the writer.
            if not self._began_with_lock and not self._has_objects:
                self._has_written = True

    def _note(self, reply: Reply, call: Call, is_transient: bool) -> None:
        if reply.has_run and reply.baton:
            self._note_stream(reply, call)
            if len(reply.results) >= len(self._unsent_settings):
                self._unsent_settings.clear()
            if self._has_objects and reply.code in ("TRANSACTION_ABORTED", "OUTCOME_UNKNOWN"):
                self._end_on_server()
                self._replace()
        elif reply.has_run or reply.code in ("STREAM_EXPIRED", "ALREADY_COMMITTED"):
            self._replace()
        elif is_transient and self._has_objects and not self._is_open and (
                reply.code != "UNAVAILABLE"):
            self._replace()

    def _note_results(self, statements: list[Statement], results: list[Result]) -> None:
        has_stream = self._baton is not None
        for (sql, _), result in zip(statements, results):
            self.counters.note_result(sql, result, has_stream)
            if sql.creates_objects:
                self._has_objects, self._has_lost_objects = has_stream, not has_stream

    def _error_of(self, reply: Reply, call: Call, was_in_transaction: bool,
                  ends_transaction: bool, is_too_large: bool) -> Error:
        code, message, since = reply.code, reply.message, None
        if code == "ALREADY_COMMITTED":
            message = f"the statement committed, but its result was lost: {message}"
        if code not in TRANSIENT_CODES:
            return server_error(code, message, extended_code=reply.extended_code)
        # The server's text allows for a commit, but the client knows that there was none.
        if code == "BATON_REUSED" or (code == "OUTCOME_UNKNOWN" and reply.has_run):
            code = "TRANSACTION_ABORTED"
            message = f"{_STREAM_LOST}. Run it again"
        elif reply.is_stream_lost and not message.startswith(_STREAM_LOST):
            message = f"{_STREAM_LOST}. Run it again. The server reported: {message}"
        elif code in ("OUTCOME_UNKNOWN", "UNAVAILABLE"):
            code = "UNAVAILABLE"
            effect = ("it had no effect unless it calls a function that writes" if call.is_in_doubt
                      else "it had no effect")
            seconds, since = call.backoff.timeout, outage_start.get()
            if since is None:
                since = monotonic() - seconds
            else:
                seconds = round(monotonic() - since, 0 if seconds >= 10 else 1)
            message = (f"no node could run the statement within {seconds:g} s, and "
                       f"{effect}. The last attempt failed with: {message}")
        if is_too_large and reply.is_stream_lost:
            message += (". The client could not repeat the transaction, because its SQL and "
                        "arguments exceed 1 MiB")
        if ends_transaction:
            self.rollback()
        if self._has_lost_objects and not is_cancelled():  # A cancelled task sees no error.
            message += f". Also, {self._report_lost_objects()}"
        if was_in_transaction and not ends_transaction:
            self._failure = (RetryableError, code, message)
        error = server_error(code, message, RetryableError)
        setattr(error, "_outage_start", since)
        return error

    def refuse_until_rollback(self, message: str) -> None:
        self._failure = (OperationalError, "TRANSACTION_ABORTED", message)

    def _interrupt(self, in_transaction: bool, commits: bool) -> None:
        """The application stopped waiting, for example with KeyboardInterrupt."""
        if in_transaction and commits:
            self._failure = (OutcomeUnknownError, "OUTCOME_UNKNOWN",
                             "the commit was interrupted, and may or may not take effect")
        elif in_transaction:
            self.refuse_until_rollback("a statement was interrupted, which ended the transaction")
        elif self._has_objects:
            self._replace()

    def _check_process(self) -> None:
        """After a fork, the stream and its transaction stay the parent's."""
        if self._pid != os.getpid():
            self._pid = os.getpid()
            if self._is_open:
                self.refuse_until_rollback("the transaction belongs to the parent of this process")
            self._replace()

    def _replace(self) -> None:
        self._baton, self._owner, self._is_open = None, None, False
        self._cluster_id = ""
        self._unsent_settings = dict(self._settings)
        self._has_lost_objects = self._has_lost_objects or self._has_objects
        self._has_objects = False
        self.counters.note_new_stream()

    def _end_on_server(self, closes: bool = False) -> None:
        """Tries only briefly, because the server ends a transaction whose client is silent."""
        if not self._is_open and not (closes and self._has_objects):
            return
        reply = Reply()
        try:
            request = format_request(self._baton, [_ROLLBACK], closes)
            for _ in range(_ROLLBACK_ATTEMPTS):
                call = Call(self.cluster, self.new_backoff(), self._owner, self._cluster_id)
                reply = call.attempt(request, is_quick=True)
                if reply.has_run or reply.code not in UNSETTLED_CODES or call.met_silence:
                    break
        finally:
            # The ROLLBACK of a lost stream succeeds, but its new baton has no TEMP objects.
            if reply.baton and not reply.in_transaction and reply.code not in TRANSIENT_CODES and (
                    not (self._has_objects and reply.has_new_stream)):
                self._baton, self._is_open = reply.baton, False
            else:
                self._replace()

    def rollback(self, closes: bool = False) -> None:
        """Always ends the transaction, also if no node can be reached."""
        self._check_process()
        try:
            self._end_on_server(closes)
        finally:
            self._unsent_begin = self._failure = self._record = None
            self._settle_objects(commits=False)
