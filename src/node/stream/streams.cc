// The life of streams and their requests, where each statement goes, and the time limits.
#include "node/stream/streams.h"

#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/duration.h"
#include "node/consensus/consensus.h"
#include "node/stream/stream_state.h"
#include "node/write/proposer.h"
#include "sql/util/sql_text.h"

namespace lockstep::node {
namespace {

using Kind = StreamError::Kind;

constexpr Duration kStreamSweepInterval = milliseconds(50);
// A client that only closes its half of the connection still gets the result of a short statement.
constexpr Duration kDisconnectGrace = milliseconds(100);
constexpr int kSqliteError = 1;

std::unexpected<StreamError> misuse(std::string text) {
  return std::unexpected(StreamError{Kind::sql, std::move(text), kSqliteError});
}

bool has_passed(TimePoint since, Duration limit, TimePoint now) {
  return limit > Duration::zero() && now - since >= limit;
}

}  // namespace

Streams::Streams(env::Env env, StreamOptions options, RequestSeeds seeds, Parts parts)
    : env_(env),
      options_(std::move(options)),
      seeds_(std::move(seeds)),
      parts_(std::move(parts)),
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

Result<StreamId> Streams::open(Owner owner) {
  if (auto error = parts_.out_of_service()) return std::unexpected(std::move(*error));
  if (parts_.consensus.core().role() != raft::Role::leader)
    return fail(Errc::not_leader, "not leader");
  if (streams_.size() >= options_.streams_max) {
    const std::string limit = std::to_string(options_.streams_max);
    const Stream* const idle = longest_idle(false);
    if (idle == nullptr)
      return fail(Errc::busy, "all " + limit + " streams are in use; try again later");
    close(idle->id, "the limit of " + limit + " streams was reached, and it was idle the longest");
  }
  const StreamId id = ++last_id_;
  streams_.emplace(id, std::make_unique<Stream>(Stream{
                           .id = id, .owner = std::move(owner), .idle_since = env_.clock.now()}));
  sweeper_.start();
  return id;
}

bool Streams::is_open(StreamId id) const {
  const auto found = streams_.find(id);
  return found != streams_.end() && !found->second->closed;
}

bool Streams::is_autocommit(StreamId id) const {
  const auto found = streams_.find(id);
  return found == streams_.end() || found->second->mode == Stream::Mode::autocommit;
}

void Streams::begin_request(StreamId id, StreamRequest request) {
  Stream& s = stream(id);
  CHECK(!s.request && !s.closed);
  s.request.emplace(Stream::Request{.given = std::move(request)});
}

void Streams::execute(StreamId id, std::string command, StatementFn done) {
  submit(stream(id), std::move(command), false, std::move(done));
}

void Streams::describe(StreamId id, std::string command, StatementFn done) {
  submit(stream(id), std::move(command), true, std::move(done));
}

void Streams::submit(Stream& s, std::string command, bool only_describes, StatementFn done) {
  CHECK(s.request && !s.request->done && !s.statement);
  Stream::Statement& statement =
      s.statement.emplace(std::move(command), only_describes, sql::TransactionControl::none,
                          std::move(done), env_.clock.now());
  const std::string_view text = wire::first_sql_of(statement.command);
  if (!only_describes) statement.control = sql::transaction_control_of(text);
  if (auto error = parts_.out_of_service()) close(s, {Kind::closed, std::move(error->text)});
  if (s.closed) return reply(s, std::unexpected(*s.closed));
  // While the writer is being given up, the statement waits and then shares the error.
  if (s.writer) return write(s);
  if (handle_control(s)) return;
  const std::string word = sql::first_word(text);
  const bool writes =
      !only_describes && (sql::is_writing_word(word) || sql::is_transaction_word(word));
  if (s.is_read_only && writes && !sql::is_transaction_word(word))
    return reply(s, std::unexpected(write_in_read_only()));
  if (writes || s.state.has_connection) return write(s);
  read(s);
}

// Returns false if the statement needs a connection. Precondition: the stream has no writer.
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
    s.reads.reset();
    s.mode = Stream::Mode::autocommit;
    s.state.pragmas.erase("defer_foreign_keys");
    reply(s, {});
  } else if (control != none && s.mode == Stream::Mode::reading) {
    reply(s, misuse("cannot start a transaction within a transaction"));
  } else if (control != none && !s.state.has_connection) {
    s.mode = Stream::Mode::reading;
    s.is_read_only = control == begin_read_only;
    reply(s, {});
  } else {
    return false;
  }
  return true;
}

void Streams::reply(Stream& s, StatementReply reply) {
  if (s.mode == Stream::Mode::autocommit) s.is_read_only = false;
  env_.turns.post(life_.guard([done = std::move(s.statement->done),
                               reply = std::move(reply)]() mutable { done(std::move(reply)); }));
  s.statement.reset();
}

void Streams::reply_with(Stream& s, sql::StatementOutcome outcome) {
  auto* const error = std::get_if<sql::SqlError>(&outcome.result.outcome);
  if (error == nullptr) return reply(s, std::move(outcome));
  reply(s, std::unexpected(StreamError{Kind::sql, std::move(error->text), error->code}));
}

void Streams::end_request(StreamId id, std::string response, RequestEndFn done) {
  Stream& s = stream(id);
  CHECK(s.request && !s.request->done && !s.statement);
  Stream::Request& request = *s.request;
  request.done = std::move(done);
  if (!request.has_unsealed_commit || !s.writer) return finish_request(s);
  if (s.mode != Stream::Mode::autocommit)
    return close(s, {Kind::sql,
                     "a request with an Idempotency-Key cannot commit and then leave another "
                     "transaction open; nothing was committed",
                     kSqliteError});
  request.response = std::move(response);
  write(s);
}

void Streams::finish_request(Stream& s) {
  env_.turns.post(
      life_.guard([done = std::move(s.request->done), end = std::move(s.request->end)]() mutable {
        done(std::move(end));
      }));
  s.request.reset();
  s.idle_since = env_.clock.now();
  erase_if_done(s);
}

void Streams::find_key(IdempotencyKey key, RequestEndFn done) {
  const Result<StreamId> id = open({});
  if (!id) {
    return env_.turns.post(life_.guard([done = std::move(done), error = id.error()]() mutable {
      done(std::unexpected(StreamError{Kind::busy, std::move(error.text)}));
    }));
  }
  begin_request(*id, {.key = std::move(key)});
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
  write(s);
}

void Streams::close(StreamId id, std::string reason) {
  const auto found = streams_.find(id);
  if (found != streams_.end()) close(*found->second, {Kind::closed, std::move(reason)});
}

// This may destroy the stream, unless it has a request.
void Streams::close(Stream& s, StreamError why) {
  if (s.closed) return;
  s.closed = why;
  if (s.state.has_connection) parts_.proposer.execution().close_stream(s.id);
  abort(s, std::move(why));
  erase_if_done(s);
}

// Rolls back the transaction, unless it is already committing. Nothing is replied inside the call.
void Streams::abort(Stream& s, StreamError why) {
  if (s.writer) {
    if (s.writer->phase == Stream::Writer::Phase::ending || s.writer->stop) return;
    s.writer->stop = why;
    env_.turns.post(life_.guard([this, id = s.writer->write_id, text = std::move(why.text)] {
      parts_.proposer.stop(id, {Errc::invalid, text});
    }));
    return;
  }
  if (s.read != nullptr) s.read->end();
  if (s.in_live_transaction()) fail_transaction(s, why);
}

void Streams::fail_transaction(Stream& s, const StreamError& why) {
  count(why);
  s.mode =
      LOCKSTEP_BUG(aborted_transaction_continues) ? Stream::Mode::autocommit : Stream::Mode::failed;
  s.failure = why;
  s.reads.reset();
  s.state.pragmas.erase("defer_foreign_keys");
  if (s.read == nullptr) release_snapshot(s);
}

void Streams::count(const StreamError& why) {
  ++(why.kind == Kind::conflict    ? ended_.conflicts
     : why.kind == Kind::timed_out ? ended_.timed_out
     : why.kind == Kind::unknown   ? ended_.unknown
                                   : ended_.aborted);
}

void Streams::erase_if_done(Stream& s) {
  if (!s.closed || s.request || s.writer) return;
  const auto gone = streams_.extract(s.id);
  if (s.owner.on_closed) s.owner.on_closed(s.closed->text);
}

void Streams::leadership_lost() {
  for (auto next = streams_.begin(); next != streams_.end();)
    close(*(next++)->second, {Kind::closed, "the leader has changed"});
}

void Streams::end_snapshots(Duration age) {
  for (const auto& [id, s] : streams_)
    if (s->snapshot && s->snapshot->is_in_use() && env_.clock.now() - s->snapshot->since >= age)
      abort(*s, {Kind::aborted,
                 "the read transaction was ended because it blocked a WAL checkpoint for too long "
                 "(-db-wal-max-size); run it again"});
}

void Streams::sweep() {
  if (streams_.empty()) return sweeper_.stop();
  resume_held();
  const TimePoint now = env_.clock.now();
  std::size_t connections = 0;
  for (auto next = streams_.begin(); next != streams_.end();) {
    Stream& s = *(next++)->second;
    if (s.closed) continue;
    if (s.state.has_connection) ++connections;
    check_limits(s, now);
  }
  for (; connections > options_.connections_max; --connections) {
    const Stream* const idle = longest_idle(true);
    if (idle == nullptr) break;
    close(idle->id, "more than " + std::to_string(options_.connections_max) +
                        " streams had TEMP objects, and it was idle the longest");
  }
}

void Streams::check_limits(Stream& s, TimePoint now) {
  const auto time_out = [&](const std::string& what, Duration limit, const std::string& flag) {
    abort(s, {Kind::timed_out, "the transaction was rolled back because it " + what + " " +
                                   to_string(limit) + flag});
  };
  const bool holds_writer = s.writer && s.writer->phase == Stream::Writer::Phase::holding;
  if (s.statement && s.request->given.client != nullptr && s.request->given.client->has_ended() &&
      now - s.statement->started >= kDisconnectGrace)
    return close(s, {Kind::closed, "its client disconnected during a request"});
  if (holds_writer && s.in_live_transaction() &&
      has_passed(s.writer->since, options_.total_timeout, now))
    return time_out("blocked other writes for", options_.total_timeout, " (-transaction-timeout)");
  if (s.request) return;
  if (holds_writer && has_passed(s.idle_since, options_.idle_timeout, now) &&
      !LOCKSTEP_BUG(idle_transaction_kept))
    return time_out("was idle for", options_.idle_timeout, " (-transaction-idle-timeout)");
  if (s.snapshot && has_passed(s.idle_since, options_.read_idle_timeout, now))
    return time_out("was idle for", options_.read_idle_timeout, "");
  if (!holds_writer && has_passed(s.idle_since, options_.stream_idle_timeout, now))
    close(s, {Kind::closed, "it was idle for " + to_string(options_.stream_idle_timeout)});
}

StreamsStatus Streams::status() const {
  StreamsStatus status{
      .writer = {}, .open = streams_.size(), .read_transactions = snapshots_, .ended = ended_};
  const TimePoint now = env_.clock.now();
  for (const auto& [id, s] : streams_) {
    if (!s->writer) continue;
    if (s->writer->phase == Stream::Writer::Phase::waiting) ++status.waiting_for_writer;
    if (s->writer->phase != Stream::Writer::Phase::holding) continue;
    status.writer = {.stream = id,
                     .write_id = s->writer->write_id,
                     .user = s->owner.user,
                     .client = s->owner.client,
                     .age = now - s->writer->since,
                     .idle = s->request ? Duration::zero() : now - s->idle_since,
                     .sql = s->writer->sql};
  }
  return status;
}

}  // namespace lockstep::node
