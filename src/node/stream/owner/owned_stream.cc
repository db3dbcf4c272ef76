#include "node/stream/owner/owned_stream.h"

#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/duration.h"
#include "base/instruments.h"
#include "node/consensus/consensus.h"
#include "node/stream/owner/statement_rules.h"
#include "node/write/applier.h"
#include "sql/sandbox/pragma_policy.h"
#include "sql/util/sql_text.h"

namespace lockstep::node {
namespace {

using ErrorKind = StreamError::Kind;
using Control = sql::TransactionControl;

// A client that only closes its half of the connection still gets the result of a short statement.
constexpr Tunable<Duration> kDisconnectGrace{"stream_disconnect_grace", milliseconds(100)};

}  // namespace

OwnedStream::OwnedStream(StreamServices& services, StreamId id, Streams::Owner owner,
                         sql::StreamState state, std::optional<StreamError> lost)
    : services_(services),
      id_(id),
      owner_(std::move(owner)),
      idle_since_(services.now()),
      state_(std::move(state)),
      transaction_(services.ended, std::move(lost)) {}

// --- Requests and statements

bool OwnedStream::is_autocommit() const {
  return ahead_.empty() ? transaction_.is_autocommit() : ahead_.back().follows_autocommit;
}

void OwnedStream::begin_request(StreamRequest request) {
  CHECK(!request_ && !closed_);
  if (transaction_.is_autocommit()) is_relayed_ = request.is_relayed;
  request_.emplace(Request{.given = std::move(request), .started = services_.now()});
  // PRAGMAs may precede the claim's first step, and a new leader must wait for it meanwhile.
  if (lists_claim() && services_.listing.set(id_, true)) services_.listing.report();
}

void OwnedStream::submit(Step::Kind kind, std::string command, StatementFn done,
                         LookAheadFn look_ahead, std::shared_ptr<sql::ResultStream> parts) {
  CHECK(request_ && !request_->done && !statement_);
  Statement& statement =
      statement_.emplace(std::move(command), kind, Control::none, std::move(done), services_.now(),
                         std::move(look_ahead), std::move(parts));
  request_->last_stamp = ahead_.empty() ? std::nullopt : ahead_.back().stamp;
  if (!ahead_.empty()) {
    CHECK(!statement.only_describes() && ahead_.back().command.view() == statement.command);
    reply(std::move(ahead_.back().reply));
    return ahead_.pop_back();
  }
  if (!statement.only_describes())
    statement.control = sql::transaction_control_of(wire::first_sql_of(statement.command));
  // During a handover the statement waits.
  if (work_ == Work::none) dispatch();
}

void OwnedStream::dispatch() {
  if (auto error = services_.node.out_of_service())
    close({ErrorKind::closed, std::move(error->text)});
  if (closed_) return reply(std::unexpected(*closed_));
  const std::string_view text = wire::first_sql_of(statement_->command);
  const bool executes = !statement_->only_describes();
  // The client knows that its transaction is gone, and begins another one. Go's database/sql sends
  // no ROLLBACK after a COMMIT that did not arrive.
  if (transaction_.mode() == ClientTransaction::Mode::reported && !request_->has_replied &&
      executes && sql::begins_with_word(text, "begin"))
    transaction_.start_over();
  if (transaction_.is_autocommit()) {
    // After an earlier commit of a request with a key, the leader sees no new transaction.
    const bool is_fixed = request_->given.wants_fixed_time && executes && !has_written() &&
                          sql::begins_with_word(text, "begin");
    fixed_time_ = is_fixed ? std::optional(FixedTime{}) : std::nullopt;
  }
  // A stream with a connection of its own runs its whole transaction on the writer.
  if (executes && !state_.has_connection) {
    if (auto done = transaction_.execute_savepoint(text)) return reply(std::move(*done));
  }
  // Dropping the record undoes everything, unless the connection or a key has to be told.
  const bool rolls_back_here =
      statement_->control == Control::rollback && record_ && record_->is_complete() && !has_key();
  if (has_written() && !rolls_back_here && !transaction_.has_failed()) return write();
  if (handle_control()) return;
  const std::string word = sql::first_word(text);
  const bool writes = executes && (sql::is_writing_word(word) || sql::is_transaction_word(word));
  // A BEGIN IMMEDIATE would fail on the writer too, but the transaction would then keep it.
  if (transaction_.is_read_only() && writes &&
      (!sql::is_transaction_word(word) || sql::write_lock_of(text) != sql::WriteLock::none))
    return reply(std::unexpected(write_in_read_only()));
  // The record begins with the settings at the first write, which its earlier reads must have had.
  const bool outdates_reads = executes && record_ && word == "pragma" &&
                              !transaction_.is_read_only() && sql::sets_quoting(text) &&
                              services_.node.consensus.cluster_version() >= wire::kQuotingVersion;
  if (writes || outdates_reads || state_.has_connection) return write();
  read();
}

// Returns false if the statement needs a connection.
bool OwnedStream::handle_control() {
  const Control control = statement_->control;
  const bool ends = control == Control::commit || control == Control::rollback;
  if (transaction_.has_failed()) {
    // No position says what has caused a failure that is only reported now.
    if (transaction_.mode() == ClientTransaction::Mode::failed && request_->given.read_session)
      request_->given.read_session->forget();
    StreamError error = transaction_.failure();
    if (ends) transaction_.leave();
    if (!ends) error.text += ". Statements are refused until ROLLBACK";
    reply(control == Control::rollback ? StatementReply() : std::unexpected(std::move(error)));
  } else if (ends && transaction_.is_autocommit()) {
    const std::string verb = control == Control::commit ? "commit" : "rollback";
    reply(std::unexpected(misuse_error("cannot " + verb + " - no transaction is active")));
  } else if (ends) {
    release_snapshot();
    record_.reset();
    end_transaction(control == Control::commit);
    release_leader();
    reply({});
  } else if (control != Control::none && transaction_.is_live()) {
    reply(std::unexpected(misuse_error("cannot start a transaction within a transaction")));
  } else if (control != Control::none && !state_.has_connection) {
    transaction_.begin_reading(services_.now(), control == Control::begin_read_only);
    reply({});
  } else {
    return false;
  }
  return true;
}

// Returns the function that the reply is for.
StatementFn OwnedStream::end_statement(const StatementReply& reply) {
  CHECK(statement_);
  transaction_.note_reply(reply);
  request_->has_replied = true;
  std::optional<std::uint32_t>& blank = request_->blank_replies;
  blank = blank && is_blank_reply(reply) ? std::optional(*blank + 1) : std::nullopt;
  StatementFn done = std::move(statement_->done);
  statement_.reset();
  return done;
}

void OwnedStream::reply(StatementReply reply) {
  StatementFn done = end_statement(reply);
  services_.env.turns.post(services_.life.guard(
      [done = std::move(done), reply = std::move(reply)]() mutable { done(std::move(reply)); }));
}

std::optional<RequestEnd> OwnedStream::try_end_request() {
  CHECK(request_ && !request_->done && !statement_ && ahead_.empty());
  if (request_->has_unsealed_commit) return std::nullopt;
  std::optional<RequestEnd> end(std::in_place, std::move(request_->end));
  leave_request();
  return end;
}

void OwnedStream::end_request(std::string response, RequestEndFn done) {
  CHECK(request_ && !request_->done && !statement_ && ahead_.empty());
  request_->done = std::move(done);
  if (!request_->has_unsealed_commit) return finish_request();
  request_->response = std::move(response);
  if (work_ == Work::none) continue_ending();
}

void OwnedStream::continue_ending() {
  if (!request_->has_unsealed_commit || !has_written()) return finish_request();
  if (!transaction_.is_autocommit()) {
    close(
        misuse_error("a request with an Idempotency-Key cannot commit and then leave another "
                     "transaction open; nothing was committed"));
    return finish_request();
  }
  Step step = make_step(Step::Kind::end_request);
  step.response = std::move(request_->response);
  send(std::move(step));
}

void OwnedStream::finish_request() {
  services_.env.turns.post(
      services_.life.guard([done = std::move(request_->done),
                            end = std::move(request_->end)]() mutable { done(std::move(end)); }));
  leave_request();
}

void OwnedStream::leave_request() {
  const bool had_claim = lists_claim();
  request_.reset();
  if (had_claim) release_leader();
  idle_since_ = services_.now();
  // The last reply has come from an earlier leader.
  if (has_written() && record_->term() < services_.leader_term) services_.table.hand_over();
}

void OwnedStream::find_key(StreamId fenced, RequestEndFn done) {
  CHECK(has_key() && !request_->has_replied && !request_->done && !statement_);
  request_->done = std::move(done);
  Step step = make_step(Step::Kind::lookup);
  step.fenced = fenced;
  send(std::move(step));
}

// --- The end of a transaction or of the stream

void OwnedStream::close(StreamError why) {
  if (closed_) return;
  closed_ = why;
  abort(std::move(why));
}

void OwnedStream::on_aborted(const StreamError& why) {
  if (work_ != Work::step && has_written()) abort(why);
}

void OwnedStream::abort(StreamError why) {
  if (work_ == Work::step) return services_.sender.stop(id_, std::move(why));
  if (read_demand_ != nullptr) read_demand_->end();
  const bool had_written = has_written();
  if (transaction_.is_live()) fail_transaction(why);
  record_.reset();
  // The executor drops the stream's connection, and the request's earlier commits.
  const bool fails_request = had_written && request_ && request_->has_unsealed_commit;
  if (fails_request && request_->end) request_->end = std::unexpected(why);
  if (!closed_ && (fails_request || (had_written && state_.has_connection)))
    closed_ = {.kind = ErrorKind::closed, .text = std::move(why.text), .reason = why.reason};
  release_leader();
}

void OwnedStream::end_transaction(bool is_committed) {
  transaction_.end(is_committed);
  state_.pragmas.erase("defer_foreign_keys");
}

void OwnedStream::fail_transaction(const StreamError& why) {
  transaction_.fail(why);
  state_.pragmas.erase("defer_foreign_keys");
  // A worker may still be reading from the snapshot.
  if (read_demand_ == nullptr) release_snapshot();
}

void OwnedStream::release_snapshot() {
  CHECK(work_ != Work::read);
  if (snapshot_)
    services_.snapshots.give_back(*std::exchange(snapshot_, std::nullopt), services_.now());
}

bool OwnedStream::needs_leader() const {
  return work_ == Work::step || has_written() ||
         ((state_.has_connection || lists_claim()) && !closed_);
}

// Tells the leader at once if the stream no longer needs it.
void OwnedStream::release_leader() {
  if (needs_leader() || !services_.listing.set(id_, false)) return;
  services_.listing.repeat_reports();
  services_.listing.report();
}

bool OwnedStream::check_limits() {
  const StreamOptions& options = services_.options;
  const TimePoint now = services_.now();
  const auto was_idle_for = [&](Duration limit) {
    return limit > Duration::zero() && now - idle_since_ >= limit;
  };
  const auto time_out = [&](Duration limit) {
    if (!was_idle_for(limit)) return false;
    abort({.kind = ErrorKind::timed_out,
           .text = "the transaction was rolled back because it was idle for " + to_string(limit),
           .reason = Reason::idle});
    return true;
  };
  if (statement_ && request_->given.client != nullptr && request_->given.client->has_ended() &&
      now - statement_->started >= kDisconnectGrace()) {
    close({ErrorKind::closed, "its client disconnected during a request"});
    return true;
  }
  if (request_) return false;
  // The leader has suspended it after the first of these.
  if (has_written())
    return options.idle_timeout > Duration::zero() &&
           time_out(options.idle_timeout + options.read_idle_timeout);
  if (snapshot_ && time_out(options.read_idle_timeout)) return true;
  if (!was_idle_for(options.stream_idle_timeout)) return false;
  close({.kind = ErrorKind::closed,
         .text = "it was idle for " + to_string(options.stream_idle_timeout),
         .reason = Reason::idle});
  return true;
}

// A stream that is closed during a step keeps its snapshot if the reply says that its key is known.
void OwnedStream::retire() {
  CHECK(is_finished());
  check_invariants();
  release_snapshot();
  if (owner_.on_closed) owner_.on_closed(*closed_);
}

// --- Reads

// A description opens no snapshot. Otherwise a client that remembers descriptions would see other
// rows than one that asks each time.
bool OwnedStream::reads_from_snapshot() const {
  if (!transaction_.is_reading()) return false;
  return !statement_->only_describes() || LOCKSTEP_BUG(description_opens_snapshot) ||
         (snapshot_ && snapshot_->phase == StreamSnapshot::Phase::open);
}

void OwnedStream::read() {
  request_->schema_version.reset();
  if (!services_.snapshots.is_held() || !reads_from_snapshot() || snapshot_) return start_read();
  work_ = Work::snapshot;
  read_demand_ = std::make_shared<sql::Demand>();
  services_.snapshots.wait({statement_->started, read_demand_, [this] { resume_read(); }});
}

void OwnedStream::resume_read() {
  CHECK(work_ == Work::snapshot);
  if (read_demand_->has_ended()) {
    fail_read({Errc::busy, "the transaction has ended"});
  } else {
    work_ = Work::none;
    read_demand_ = nullptr;
    start_read();
  }
  services_.table.end_event(*this);
}

void OwnedStream::start_read() {
  const bool has_snapshot = reads_from_snapshot();
  if (has_snapshot && !snapshot_) {
    snapshot_ = services_.snapshots.take();
    if (!snapshot_)
      return reply(std::unexpected(StreamError{
          ErrorKind::busy, "the limit of " + std::to_string(services_.options.snapshots_max) +
                               " open read transactions was reached; try again later"}));
  }
  work_ = Work::read;
  read_demand_ = std::make_shared<sql::Demand>();
  if (snapshot_ && snapshot_->phase == StreamSnapshot::Phase::open && transaction_.is_read_only() &&
      services_.node.applier.applied() > snapshot_->floor)
    LOCKSTEP_DEFENCE(read_only_snapshot_kept);
  if (LOCKSTEP_BUG(snapshot_moves) && transaction_.is_read_only() && snapshot_)
    snapshot_->connection->end();
  services_.reader.run(
      {.command = statement_->command,
       .state = state_,
       .snapshot = has_snapshot ? &*snapshot_ : nullptr,
       .only_describes = statement_->only_describes(),
       .started = statement_->started,
       .demand = read_demand_,
       .parts = statement_->parts,
       .session = request_->given.read_session.get(),
       .time = fixed_time_ ? fixed_time_->of_snapshot : std::nullopt,
       .done = [this](Result<StreamReader::Outcome> outcome) { on_read(std::move(outcome)); }});
}

void OwnedStream::on_read(Result<StreamReader::Outcome> outcome) {
  CHECK(work_ == Work::read);
  if (!outcome) {
    fail_read(outcome.error());
    return services_.table.end_event(*this);
  }
  work_ = Work::none;
  read_demand_ = nullptr;
  sql::StreamRead& read = outcome->read;
  const bool executes = !statement_->only_describes();
  if (read.needs_writer) {
    transaction_.is_read_only() && executes ? reply(std::unexpected(write_in_read_only()))
                                            : write();
    return services_.table.end_event(*this);
  }
  if (fixed_time_ && executes && !LOCKSTEP_BUG(fixed_time_skips_snapshot))
    fixed_time_->of_snapshot = outcome->stamp.now;
  if (snapshot_ && executes &&
      must_record_read(wire::first_sql_of(statement_->command), *read.outcome)) {
    if (!record_) record_.emplace(services_.record_memory, snapshot_->floor);
    record_->add_read({.command = Blob(std::move(statement_->command)),
                       .stamp = outcome->stamp,
                       .digest = read.digest,
                       .is_read = true},
                      services_.options.recorded_bytes_max);
  }
  state_ = std::move(read.state);
  request_->schema_version = read.schema_version;
  StatementReply result = reply_of(std::move(*read.outcome));
  StatementFn done = end_statement(result);
  services_.table.end_event(*this);
  // A read that has run has taken a task already. The call may destroy the stream.
  done(std::move(result));
}

void OwnedStream::fail_read(const Error& error) {
  work_ = Work::none;
  const bool was_ended = std::exchange(read_demand_, nullptr)->has_ended();
  if (was_ended) release_snapshot();
  if (closed_) return reply(std::unexpected(*closed_));
  if (was_ended) return reply(std::unexpected(transaction_.failure()));
  const bool lacks_leader = error.code == Errc::no_leader || error.code == Errc::not_leader;
  reply(std::unexpected(
      StreamError{.kind = ErrorKind::busy, .text = error.text, .is_transient = lacks_leader}));
}

}  // namespace lockstep::node
