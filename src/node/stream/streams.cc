// The life of streams and their requests, and where each statement goes.
#include "node/stream/streams.h"

#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "node/consensus/consensus.h"
#include "node/stream/stream_state.h"
#include "node/write/forwarder.h"
#include "sql/util/sql_text.h"

namespace lockstep::node {
namespace {

using Kind = StreamError::Kind;

constexpr Duration kStreamSweepInterval = milliseconds(50);
constexpr int kSqliteError = 1;

std::unexpected<StreamError> misuse(std::string text) {
  return std::unexpected(StreamError{Kind::sql, std::move(text), kSqliteError});
}

}  // namespace

Streams::Streams(env::Env env, StreamOptions options, RequestSeeds seeds, Parts parts)
    : env_(env),
      options_(std::move(options)),
      seeds_(std::move(seeds)),
      parts_(std::move(parts)),
      last_id_(parts_.run >> 1U),
      sweeper_(env, kStreamSweepInterval, [this] { sweep(); }) {}

Streams::~Streams() = default;

Streams::Stream& Streams::stream(StreamId id) {
  const auto found = streams_.find(id);
  CHECK(found != streams_.end());
  return *found->second;
}

Streams::Stream* Streams::longest_idle(bool with_connection) {
  Stream* oldest = nullptr;
  for (const auto& [id, each] : streams_) {
    if (each->request || each->closed || each->in_live_transaction()) continue;
    if (with_connection && !each->state.has_connection) continue;
    if (oldest == nullptr || each->idle_since < oldest->idle_since) oldest = each.get();
  }
  return oldest;
}

bool Streams::can_reach_writer() const {
  return parts_.consensus.core().role() == raft::Role::leader ||
         parts_.consensus.cluster_version() >= wire::kAttemptsVersion;
}

bool Streams::may_wait_for_leader() const {
  return can_reach_writer() && !parts_.out_of_service() &&
         parts_.forwarder.leaderless_for() < kLeaderWait;
}

bool Streams::can_own() const {
  return parts_.consensus.core().role() == raft::Role::leader ||
         (!is_stopping_ && may_wait_for_leader() && !parts_.is_lagging());
}

Result<StreamId> Streams::open(Owner owner, sql::StreamState state,
                               std::optional<StreamError> lost) {
  CHECK(!state.has_connection);
  if (auto error = parts_.out_of_service()) return std::unexpected(std::move(*error));
  if (!can_reach_writer()) return fail(Errc::not_leader, "not leader");
  if (streams_.size() >= options_.streams_max) {
    const std::string limit = std::to_string(options_.streams_max);
    const Stream* const idle = longest_idle(false);
    if (idle == nullptr)
      return fail(Errc::busy, "all " + limit + " streams are in use; try again later");
    close(idle->id, "the limit of " + limit + " streams was reached, and it was idle the longest");
  }
  const auto settings = settings_of(parts_.consensus.core().membership());
  if (!state.foreign_keys && settings && settings->stream_foreign_keys) state.foreign_keys = true;
  const StreamId id = ++last_id_;
  Stream& s = *streams_.emplace_hint(streams_.end(), id, std::make_unique<Stream>(id))->second;
  s.owner = std::move(owner);
  s.idle_since = env_.clock.now();
  s.state = std::move(state);
  s.mode = lost ? Stream::Mode::failed : Stream::Mode::autocommit;
  s.failure = std::move(lost);
  sweeper_.start();
  return id;
}

bool Streams::is_open(StreamId id) const {
  const auto found = streams_.find(id);
  return found != streams_.end() && !found->second->closed;
}

bool Streams::is_autocommit(StreamId id) const {
  const auto found = streams_.find(id);
  if (found == streams_.end()) return true;
  const Stream& s = *found->second;
  return s.ahead.empty() ? s.mode == Stream::Mode::autocommit : s.ahead.back().follows_autocommit;
}

const sql::StreamState& Streams::state(StreamId id) const {
  return streams_.at(id)->state;
}

bool Streams::has_run_ahead(StreamId id) const {
  return !streams_.at(id)->ahead.empty();
}

void Streams::begin_request(StreamId id, StreamRequest request) {
  Stream& s = stream(id);
  CHECK(!s.request && !s.closed);
  if (s.mode == Stream::Mode::autocommit) s.is_relayed = request.is_relayed;
  s.request.emplace(Stream::Request{.given = std::move(request), .started = env_.clock.now()});
}

void Streams::execute(StreamId id, std::string command, StatementFn done, LookAheadFn look_ahead) {
  submit(stream(id), std::move(command), false, std::move(done), std::move(look_ahead));
}

void Streams::describe(StreamId id, std::string command, StatementFn done) {
  submit(stream(id), std::move(command), true, std::move(done), nullptr);
}

void Streams::submit(Stream& s, std::string command, bool only_describes, StatementFn done,
                     LookAheadFn look_ahead) {
  CHECK(s.request && !s.request->done && !s.statement);
  Stream::Statement& statement =
      s.statement.emplace(std::move(command), only_describes, sql::TransactionControl::none,
                          std::move(done), env_.clock.now(), std::move(look_ahead));
  if (!s.ahead.empty()) {
    CHECK(!only_describes && s.ahead.back().command.view() == statement.command);
    reply(s, std::move(s.ahead.back().reply));
    return s.ahead.pop_back();
  }
  if (!only_describes)
    statement.control = sql::transaction_control_of(wire::first_sql_of(statement.command));
  // During a handover the statement waits.
  if (!s.sending) dispatch(s);
}

void Streams::dispatch(Stream& s) {
  if (auto error = parts_.out_of_service()) close(s, {Kind::closed, std::move(error->text)});
  if (s.closed) return reply(s, std::unexpected(*s.closed));
  // The client knows that its transaction is gone, and begins another one. Go's database/sql sends
  // no ROLLBACK after a COMMIT that did not arrive.
  if (s.mode == Stream::Mode::failed && s.is_failure_reported && !s.request->has_replied &&
      !s.statement->only_describes &&
      sql::begins_with_word(wire::first_sql_of(s.statement->command), "begin")) {
    s.mode = Stream::Mode::autocommit;
    s.is_read_only = false;
  }
  // A stream with a connection of its own runs its whole transaction on the writer.
  if (s.is_read_only && s.in_live_transaction() && !s.state.has_connection &&
      !s.statement->only_describes) {
    if (auto done = s.savepoints.execute(wire::first_sql_of(s.statement->command)))
      return reply(s, std::move(*done));
  }
  // Dropping the record undoes everything, unless the connection or a key has to be told.
  const bool rolls_back_here = s.statement->control == sql::TransactionControl::rollback &&
                               s.record && s.record->is_complete && !s.has_key();
  if (s.has_written() && !rolls_back_here && s.mode != Stream::Mode::failed) return write(s);
  if (handle_control(s)) return;
  const std::string word = sql::first_word(wire::first_sql_of(s.statement->command));
  const bool writes = !s.statement->only_describes &&
                      (sql::is_writing_word(word) || sql::is_transaction_word(word));
  if (s.is_read_only && writes && !sql::is_transaction_word(word))
    return reply(s, std::unexpected(write_in_read_only()));
  if (writes || s.state.has_connection) return write(s);
  read(s);
}

// Returns false if the statement needs a connection.
bool Streams::handle_control(Stream& s) {
  using enum sql::TransactionControl;
  const sql::TransactionControl control = s.statement->control;
  const bool ends = control == commit || control == rollback;
  if (s.mode == Stream::Mode::failed) {
    StreamError error = *s.failure;
    if (ends) s.mode = Stream::Mode::autocommit;
    if (!ends) error.text += ". Statements are refused until ROLLBACK";
    reply(s, control == rollback ? StatementReply() : std::unexpected(std::move(error)));
  } else if (ends && s.mode == Stream::Mode::autocommit) {
    reply(s, misuse(std::string("cannot ") + (control == commit ? "commit" : "rollback") +
                    " - no transaction is active"));
  } else if (ends) {
    ++(control == commit ? ended_.committed : ended_.rolled_back);
    release_snapshot(s);
    drop_record(s);
    s.end_transaction();
    release_leader(s);
    reply(s, {});
  } else if (control != none && s.mode == Stream::Mode::reading) {
    reply(s, misuse("cannot start a transaction within a transaction"));
  } else if (control != none && !s.state.has_connection) {
    s.mode = Stream::Mode::reading;
    s.began = env_.clock.now();
    s.is_read_only = control == begin_read_only;
    reply(s, {});
  } else {
    return false;
  }
  return true;
}

// Returns the function that the reply is for.
StatementFn Streams::end_statement(Stream& s, const StatementReply& reply) {
  if (s.mode == Stream::Mode::autocommit) s.is_read_only = false;
  if (s.mode == Stream::Mode::failed && !reply && reply.error().kind != Kind::sql)
    s.is_failure_reported = true;
  s.request->has_replied = true;
  StatementFn done = std::move(s.statement->done);
  s.statement.reset();
  return done;
}

void Streams::reply(Stream& s, StatementReply reply) {
  StatementFn done = end_statement(s, reply);
  env_.turns.post(life_.guard(
      [done = std::move(done), reply = std::move(reply)]() mutable { done(std::move(reply)); }));
}

std::optional<RequestEnd> Streams::try_end_request(StreamId id) {
  Stream& s = stream(id);
  CHECK(s.request && !s.request->done && !s.statement && s.ahead.empty());
  if (s.request->has_unsealed_commit) return std::nullopt;
  std::optional<RequestEnd> end(std::in_place, std::move(s.request->end));
  leave_request(s);
  return end;
}

void Streams::end_request(StreamId id, std::string response, RequestEndFn done) {
  Stream& s = stream(id);
  CHECK(s.request && !s.request->done && !s.statement && s.ahead.empty());
  s.request->done = std::move(done);
  if (!s.request->has_unsealed_commit) return finish_request(s);
  s.request->response = std::move(response);
  if (!s.sending) continue_ending(s);
}

void Streams::continue_ending(Stream& s) {
  if (s.request->has_unsealed_commit && s.has_written() && s.mode == Stream::Mode::autocommit)
    return write(s);
  if (s.request->has_unsealed_commit && s.has_written())
    close(s, {Kind::sql,
              "a request with an Idempotency-Key cannot commit and then leave another "
              "transaction open; nothing was committed",
              kSqliteError});
  finish_request(s);
}

void Streams::finish_request(Stream& s) {
  env_.turns.post(
      life_.guard([done = std::move(s.request->done), end = std::move(s.request->end)]() mutable {
        done(std::move(end));
      }));
  leave_request(s);
}

// This may destroy the stream.
void Streams::leave_request(Stream& s) {
  s.request.reset();
  s.idle_since = env_.clock.now();
  // The last reply has come from an earlier leader.
  if (s.has_written() && s.record->term < leader_term_) return hand_over();
  erase_if_done(s);
}

void Streams::find_key(StreamRequest request, std::optional<StreamId> fenced, RequestEndFn done) {
  CHECK(request.key);
  const Result<StreamId> id = open({});
  if (!id) {
    return env_.turns.post(life_.guard([done = std::move(done), error = id.error()]() mutable {
      done(std::unexpected(StreamError{Kind::busy, std::move(error.text)}));
    }));
  }
  begin_request(*id, std::move(request));
  Stream& s = stream(*id);
  s.request->done = [this, id = *id, done = std::move(done)](RequestEnd end) mutable {
    close(id, "the key was looked up");
    // Whatever has interrupted the lookup says nothing about the first request.
    if (!end && end.error().kind != Kind::key_taken && end.error().kind != Kind::sql &&
        end.error().kind != Kind::repeated)
      end = std::unexpected(StreamError{
          Kind::busy, "the leader could not look up the Idempotency-Key; send the request again"});
    done(std::move(end));
  };
  Step step = step_for(s);
  step.key = s.request->given.key;
  step.fenced = fenced.value_or(0);
  begin_step(s, std::move(step), false);
}

void Streams::close(StreamId id, std::string reason) {
  const auto found = streams_.find(id);
  if (found != streams_.end()) close(*found->second, {Kind::closed, std::move(reason)});
}

// This may destroy the stream, unless it has a request.
void Streams::close(Stream& s, StreamError why) {
  if (s.closed) return;
  s.closed = why;
  abort(s, std::move(why));
  erase_if_done(s);
}

void Streams::on_aborted(StreamId id, const StreamError& why) {
  const auto found = streams_.find(id);
  if (found == streams_.end() || found->second->sending || !found->second->has_written()) return;
  abort(*found->second, why);
  erase_if_done(*found->second);
}

// Rolls back the transaction, unless it is already committing. Nothing is replied inside the call.
void Streams::abort(Stream& s, StreamError why) {
  if (s.sending) {
    if (!s.sending->stop) s.sending->stop = std::move(why);
    return s.sending->demand->end();
  }
  if (s.read != nullptr) s.read->end();
  const bool has_written = s.has_written();
  if (s.in_live_transaction()) fail_transaction(s, why);
  drop_record(s);
  // The executor drops the stream's connection, and the request's earlier commits.
  const bool fails_request = has_written && s.request && s.request->has_unsealed_commit;
  if (fails_request && s.request->end) s.request->end = std::unexpected(why);
  if (!s.closed && (fails_request || (has_written && s.state.has_connection)))
    s.closed = {Kind::closed, std::move(why.text)};
  release_leader(s);
}

void Streams::fail_transaction(Stream& s, const StreamError& why) {
  ++(why.kind == Kind::conflict    ? ended_.conflicts
     : why.kind == Kind::timed_out ? ended_.timed_out
     : why.kind == Kind::unknown   ? ended_.unknown
                                   : ended_.aborted);
  s.end_transaction();
  if (!LOCKSTEP_BUG(aborted_transaction_continues)) s.mode = Stream::Mode::failed;
  s.failure = why;
  s.is_failure_reported = false;
  if (s.read == nullptr) release_snapshot(s);
}

void Streams::erase_if_done(Stream& s) {
  if (!s.closed || s.request || s.sending) return;
  drop_record(s);
  release_leader(s);
  const auto gone = streams_.extract(s.id);
  if (s.owner.on_closed) s.owner.on_closed(s.closed->text);
}

}  // namespace lockstep::node
