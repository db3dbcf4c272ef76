// The statements of a stream that run on the read pool: outside a transaction, or on the snapshot
// of a transaction that has not written.
#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "node/read/reader.h"
#include "node/stream/connection_pragmas.h"
#include "node/stream/step_server.h"
#include "node/stream/stream_state.h"

namespace lockstep::node {
namespace {

constexpr Duration kStreamReadWait = seconds(10);  // For the read index to be applied.
constexpr Duration kReadIndexWait = seconds(1);    // For one response of the leader.
constexpr Duration kHeldTimeMax = seconds(3);      // Longer than a drain of the WAL.
constexpr std::size_t kSpareSnapshotsMax = 16;
constexpr int kSqliteGenericError = 1;
constexpr int kSqliteMismatch = 20;

}  // namespace

// A stream is not destroyed while it has a request, so the callbacks may refer to it.
void Streams::read(Stream& s) {
  if (!holds_snapshots_ || s.mode != Stream::Mode::reading || s.snapshot) return start_read(s);
  s.read = std::make_shared<sql::Demand>();
  held_.push_back(s.id);
}

void Streams::hold_snapshots(bool is_held) {
  holds_snapshots_ = is_held;
  if (!is_held && !held_.empty()) sweeper_.poke();
}

// More transactions may have gathered than can have a snapshot at once. They leave a quarter of the
// snapshots to those that arrive now, which do not wait for one.
void Streams::resume_held() {
  const std::size_t snapshots_max = options_.snapshots_max - options_.snapshots_max / 4;
  for (const StreamId id : std::exchange(held_, {})) {
    Stream& s = stream(id);
    if (s.read->has_ended()) {
      fail_read(s, {Errc::busy, "the transaction has ended"});
    } else if ((holds_snapshots_ || snapshots_ >= snapshots_max) &&
               env_.clock.now() - s.statement->started < kHeldTimeMax) {
      held_.push_back(id);
    } else {
      s.read = nullptr;
      start_read(s);
    }
  }
}

std::optional<Duration> Streams::oldest_snapshot() const {
  std::optional<Duration> oldest;
  if (snapshots_ == 0) return oldest;
  for (const auto& [id, s] : streams_)
    if (s->snapshot && s->snapshot->is_in_use())
      oldest = std::max(oldest, std::optional(env_.clock.now() - s->snapshot->since));
  return oldest;
}

void Streams::start_read(Stream& s) {
  if (s.mode == Stream::Mode::reading && !s.snapshot) {
    if (snapshots_ >= options_.snapshots_max)
      return reply(s, std::unexpected(
                          StreamError{StreamError::Kind::busy,
                                      "the limit of " + std::to_string(options_.snapshots_max) +
                                          " open read transactions was reached; try again later"}));
    ++snapshots_;
    if (spare_snapshots_.empty()) spare_snapshots_.push_back(std::make_unique<sql::ReadSnapshot>());
    s.snapshot.emplace(std::move(spare_snapshots_.back()), env_.clock.now(), LogIndex{});
    spare_snapshots_.pop_back();
  }
  s.read = std::make_shared<sql::Demand>();
  if (LOCKSTEP_BUG(snapshot_moves) && s.is_read_only && s.snapshot) s.snapshot->connection->end();
  if (s.snapshot && s.snapshot->is_open) return query(s);
  parts_.applier.expect_readers();
  if (LOCKSTEP_BUG(owner_reads_unconfirmed) && parts_.consensus.core().role() != raft::Role::leader)
    return read_at(s, parts_.applier.applied());
  ask_index(s);
}

void Streams::ask_index(Stream& s) {
  parts_.gate.ask_index(kReadIndexWait, life_.guard([this, &s](Result<LogIndex> index) {
    if (index) return read_at(s, *index);
    const TimePoint now = env_.clock.now();
    if (s.read->has_ended() || !may_wait_for_leader() || index.error().code == Errc::busy ||
        now - s.statement->started >= kStreamRetryTime)
      return fail_read(s, index.error());
    env_.turns.at(now + kStreamRetryPause, life_.guard([this, &s] { ask_index(s); }));
  }));
}

void Streams::read_at(Stream& s, LogIndex index) {
  parts_.applier.when_applied(
      index, env_.clock.now() + kStreamReadWait, life_.guard([this, &s](bool is_applied) {
        if (!is_applied || s.read->has_ended())
          return fail_read(s, {Errc::timeout, "this node has not applied its log in time"});
        // A read that has failed may already have opened the snapshot, so the first floor stays.
        if (s.snapshot && !s.snapshot->is_in_use()) {
          s.snapshot->floor = parts_.applier.applied();
          s.snapshot->since = env_.clock.now();
        }
        query(s);
      }));
}

void Streams::query(Stream& s) {
  std::string& command = s.statement->command;
  const wire::Stamp stamp{env_.clock.wall(), seeds_.next(), parts_.consensus.foreign_keys(), {}};
  wire::stamp_command(command, stamp);
  const auto read = std::make_shared<sql::StreamRead>(
      s.state, s.snapshot ? s.snapshot->connection.get() : nullptr, s.statement->only_describes);
  parts_.pool.query(command, {.demand = s.read, .stream_read = read}, {},
                    life_.guard([this, &s, read, stamp](const Result<Answer>& answer) {
                      on_read(s, answer, *read, stamp);
                    }));
}

void Streams::fail_read(Stream& s, const Error& error) {
  const bool was_ended = std::exchange(s.read, nullptr)->has_ended();
  if (was_ended) release_snapshot(s);
  if (s.closed) return reply(s, std::unexpected(*s.closed));
  if (was_ended) return reply(s, std::unexpected(*s.failure));
  const bool lacks_leader = error.code == Errc::no_leader || error.code == Errc::not_leader;
  reply(s, std::unexpected(StreamError{
               .kind = StreamError::Kind::busy, .text = error.text, .is_transient = lacks_leader}));
}

void Streams::on_read(Stream& s, const Result<Answer>& answer, sql::StreamRead& read,
                      const wire::Stamp& stamp) {
  if (!answer) return fail_read(s, answer.error());
  if (!read.outcome || s.read->has_ended()) return fail_read(s, {Errc::busy, answer->result.error});
  s.read = nullptr;
  if (s.snapshot) s.snapshot->is_open = true;
  if (read.needs_writer && s.is_read_only && !s.statement->only_describes)
    return reply(s, std::unexpected(write_in_read_only()));
  if (read.needs_writer) return write(s);
  if (s.snapshot && !s.statement->only_describes) record(s, read, stamp);
  s.state = std::move(read.state);
  // A read that has run has taken a task already. The call may destroy the stream.
  StatementReply result = reply_of(std::move(*read.outcome));
  StatementFn done = end_statement(s, result);
  done(std::move(result));
}

// Only rows, and errors such as "no such table", tell the client something about the database.
void Streams::record(Stream& s, const sql::StreamRead& read, const wire::Stamp& stamp) {
  const auto& outcome = read.outcome->result.outcome;
  const auto* const error = std::get_if<sql::SqlError>(&outcome);
  if (!std::holds_alternative<sql::Rows>(outcome) &&
      (error == nullptr || (error->code != kSqliteGenericError && error->code != kSqliteMismatch)))
    return;
  if (reads_connection_pragma(wire::first_sql_of(s.statement->command))) return;
  if (LOCKSTEP_BUG(absent_row_not_validated) && error == nullptr &&
      std::get<sql::Rows>(outcome).cells.empty())
    return;
  if (!s.record) s.record = Stream::Record{.seen = s.snapshot->floor};
  Stream::Record& record = *s.record;
  Blob command(std::move(s.statement->command));
  recorded_bytes_ -= record.bytes;
  record.bytes += recorded_bytes(command);
  record.is_complete = record.is_complete && record.bytes <= options_.recorded_bytes_max &&
                       recorded_bytes_ + record.bytes <= kAllRecordsBytesMax;
  if (record.is_complete) {
    record.transaction.statements.push_back(
        {.command = std::move(command), .stamp = stamp, .digest = read.digest, .is_read = true});
  } else {
    record.bytes = 0;
    record.transaction.statements = {};
  }
  recorded_bytes_ += record.bytes;
}

void Streams::release_snapshot(Stream& s) {
  if (!s.snapshot) return;
  s.snapshot->connection->end();
  if (spare_snapshots_.size() < kSpareSnapshotsMax)
    spare_snapshots_.push_back(std::move(s.snapshot->connection));
  s.snapshot.reset();
  --snapshots_;
}

}  // namespace lockstep::node
