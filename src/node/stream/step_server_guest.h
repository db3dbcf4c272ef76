// What the leader keeps of one stream. Only the implementation of StepServer includes this.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bugs.h"
#include "node/stream/step_server.h"

namespace lockstep::node {

struct StepServer::Claim {
  Ticket ticket;
  std::optional<TimePoint> queued_at = {};
  bool is_accepted = false;
  bool keeps_times = false;  // No commit lies between its ticket and its turn with the writer.
};

struct StepServer::Transaction {
  sql::TransactionRecord record;  // Without statements once it can never be repeated.
  sql::Repeatable repeatable = sql::Repeatable::freely;
  std::size_t bytes = 0;            // The counted_size() of the record.
  std::uint64_t cost = 0;           // Of repeating it, as far as that is known.
  sql::GeneratedKeys highest = {};  // Its highest generated rowid in each table.
  // No write has run without regard for them. Only then are they reserved, and supplied to a
  // repeat.
  bool keys_were_reserved = true;
  std::vector<sql::ChangedRow> rows = {};  // As of its last step on this leader.
  LogIndex reads_valid_at = {};            // See sql::StreamWork.
  bool in_transaction = true;              // If not, its commit waits for the response of its key.
  std::optional<TimePoint> since = {};     // When it first had the writer.
  Cause cause = Cause::first_write;
  bool is_exclusive = false;  // It began with BEGIN EXCLUSIVE.
  // It is exclusive or has a fixed time, or concurrent mode was off when this leader first saw it.
  // It must then do exactly what plain SQLite would do at its place in the log.
  bool is_locking = false;
  // No write up to this index has a later time than its record. Absent: one may have.
  std::optional<LogIndex> times_valid_at = {};
  bool reads_clock = false;
  std::optional<WallTime> fixed_time = {};  // See use_fixed_time().
  std::optional<Claim> claim = {};          // With which it began.

  [[nodiscard]] bool can_repeat() const { return repeatable != sql::Repeatable::never; }
  [[nodiscard]] bool keeps_keys() const {
    return !is_locking || LOCKSTEP_BUG(locking_repeat_keeps_keys);
  }
};

struct StepServer::Guest {
  struct Hold {
    enum class Phase : std::uint8_t { waiting, holding, ending };
    std::shared_ptr<WriterHold> claim;
    std::uint64_t write_id = 0;
    Phase phase = Phase::waiting;
    TimePoint since = {};
    bool has_entered = false;   // The writer has the transaction.
    bool is_given_up = false;   // The server has suspended or stopped it.
    bool commits = false;       // Its entry is being sealed or replicated.
    bool is_confirmed = false;  // Everything that it can see of other writes is committed.
    // The takeover has queued it, and the holds before it only redo the commits that preceded it.
    bool is_resumed = false;
    bool stores_only_key = false;  // Its entry has an idempotency key or a fence, and nothing else.
    std::vector<sql::ObservedStatement> observed = {};
  };
  // The step has changed a row of another transaction, and was undone.
  struct RowWait {
    TimePoint since;
    sql::RowId row = 0;
    bool is_given_up = false;  // The step waits for no further row.
  };
  struct Running {
    Step step;
    Terms terms;
    StepFn done;
    bool has_started = false;
    std::vector<wire::Stamp> stamps = {};  // Of its commands.
    std::optional<StepReply> reply = {};   // It is sent once the log has confirmed what it must.
    bool needs_confirmation = false;
    std::optional<raft::Position> empty_commit_after = {};  // See confirm_empty_commit().
    bool is_confirming = false;
    std::optional<RowWait> wait = {};
  };

  StreamId id = 0;
  std::uint64_t owner = 0;
  std::string user = {};
  std::string client = {};
  std::string sql = {};             // The beginning of its last statement.
  std::uint64_t last_step = 0;      // The newest that has arrived.
  std::uint64_t recorded_step = 0;  // `transaction` and `failure` are those after this step.
  TimePoint idle_since = {};
  bool has_connection = false;
  bool has_lost_connection = false;
  // It waited for the writer when another transaction stalled. Its client may be the same, and has
  // shown no sign of life since. On probation it may be idle only briefly. Under suspicion, for the
  // cause of the stall, it gives way after its step.
  bool is_on_probation = false;
  std::optional<Cause> suspicion = {};
  bool is_relayed = false;  // Of its last step.
  std::optional<Transaction> transaction = {};
  std::optional<StreamError> failure = {};  // Why the server has rolled the transaction back.
  std::optional<Hold> hold = {};
  std::optional<Running> running = {};

  void show(const Blob& command) { sql = sql_of(command).substr(0, RequestStatus::kSqlBytesMax); }
  // Another transaction has stalled while this one waited.
  void distrust(Cause cause);
  // Whether the owner sends the last step again because it has missed the reply.
  [[nodiscard]] bool has_run(const Step& step) const;
  // The pages of a commit make its rowids and rows visible to later writes.
  [[nodiscard]] bool may_be_repeated() const {
    return transaction && transaction->can_repeat() && !(hold && hold->commits);
  }
  [[nodiscard]] bool has_undecided_claim() const {
    return transaction && transaction->claim && !transaction->claim->is_accepted;
  }
  [[nodiscard]] bool holds_writer() const {
    return hold && hold->phase == Hold::Phase::holding && !hold->is_given_up;
  }
};

// Raises `highest` to the highest rowid of each table in `keys`.
void keep_highest(sql::GeneratedKeys& highest, const sql::GeneratedKeys& keys);

// The key that keeps a stream from committing with any other key.
[[nodiscard]] std::string fence_key(StreamId stream);
// Moves the outcomes out of `progress`. Only a transaction that stays open needs their `stamps`.
[[nodiscard]] StepReply done_reply(sql::StreamProgress& progress,
                                   const std::vector<wire::Stamp>& stamps);
[[nodiscard]] wire::Receipt receipt_for(const wire::AttemptId& attempt, const StepReply& reply);

inline StepReply failed_step(StreamError why) {
  return {.status = StepReply::Status::failed, .error = std::move(why)};
}

inline StepReply step_to_retry(std::string cause) {
  return {.status = StepReply::Status::retry,
          .error = {StreamError::Kind::aborted, std::move(cause)}};
}

// The text begins with SQLite's own message for this code, which retry loops look for.
inline StreamError conflict_error(const std::string& text) {
  return {StreamError::Kind::conflict, "database is locked: " + text, kSqliteBusySnapshot};
}

// `is_known`: the reads were repeated, and differ. In concurrent mode, BEGIN IMMEDIATE does not
// prevent a conflict.
inline StreamError first_write_conflict(bool is_known, bool is_concurrent) {
  return conflict_error(
      std::string("the transaction was rolled back at its first write, because ") +
      (is_known ? "another transaction has changed what it had read"
                : "the database has changed and it had read too much to check") +
      "; run it again, or start it with BEGIN " + (is_concurrent ? "EXCLUSIVE" : "IMMEDIATE"));
}

}  // namespace lockstep::node
