// What the StepServer makes of the writer's work on a step: its reply, its record and its rowids.
#include <algorithm>
#include <iterator>
#include <utility>

#include "base/bugs.h"
#include "base/duration.h"
#include "base/instruments.h"
#include "base/utf8.h"
#include "node/stream/step_codec.h"
#include "node/stream/step_server_guest.h"
#include "sql/idempotency/dated_key.h"
#include "sql/idempotency/stored_outcomes.h"
#include "sql/long_result.h"
#include "sql/stream/transaction_control.h"
#include "sql/util/sql_text.h"

namespace lockstep::node {
namespace {

constexpr int kSqliteFull = 13;

bool ends_with_constraint_error(const StepReply& reply) {
  return reply.ends_with_error() &&
         sql::is_constraint_error(std::get<sql::SqlError>(reply.results.statements.back().outcome));
}

std::string beginning_of(const Blob& command) {
  constexpr std::size_t kBytesMax = 80;
  return to_valid_utf8(sql_of(command).substr(0, kBytesMax));
}

}  // namespace

StepReply done_reply(sql::StreamProgress& progress, const std::vector<wire::Stamp>& stamps) {
  StepReply reply{.state = std::move(progress.state), .in_transaction = progress.in_transaction};
  reply.schema_version = progress.schema_version;
  for (sql::ExecutedStatement& executed : progress.executed) {
    reply.results.statements.push_back(std::move(executed.outcome.result));
    reply.details.push_back(
        {.counters = executed.outcome.counters,
         .description = std::move(executed.outcome.description),
         .stamp = stamps.empty() ? wire::Stamp{} : stamps.at(reply.details.size()),
         .digest = executed.digest,
         .keys = std::move(executed.keys),
         .uses_stamp = executed.uses_stamp});
  }
  return reply;
}

wire::Receipt receipt_for(const wire::AttemptId& attempt, const StepReply& reply) {
  wire::Receipt receipt{.sender = attempt.sender, .request = attempt.request};
  if (sql::is_long(reply.results)) return receipt;
  std::string result = encode_step_reply(reply);
  if (result.size() <= kReceiptResultMax()) receipt.result = std::move(result);
  return receipt;
}

StepReply StepServer::key_reply(sql::StreamProgress& progress) const {
  using enum StreamError::Kind;
  if (!progress.known) {
    LOCKSTEP_DEFENCE(late_commit_fenced);
    return failed_step({closed, "its commit was sent again to another node"});
  }
  sql::CommandResult& known = *progress.known;
  StepReply reply{.status = StepReply::Status::known,
                  .error = {known.key_taken ? key_taken : sql, known.error}};
  if (known.first_done != LogIndex{}) reply.error.kind = repeated;
  if (known.error == sql::kKeyExpiredError) {
    reply.error.kind = unknown;
    reply.error.reason = Reason::key_expired;
  }
  if (reply.error.kind == sql) reply.error.sqlite_code = kSqliteFull;  // The key has no room.
  if (auto state = sql::stream_state_in(known)) {
    reply.state = std::move(*state);
    reply.is_recorded = true;
  }
  reply.response = sql::stored_bytes_in(std::move(known));
  // A loaded file can bring outcomes to a cluster whose members cannot all read them.
  if (reply.response && sql::are_outcomes(*reply.response) &&
      consensus_.cluster_version() < wire::kLatencyVersion) {
    reply.response.reset();
    reply.error.text = "this request was carried out before; its response needs cluster version 3";
  }
  return reply;
}

void StepServer::on_progress(Guest& guest, sql::StreamProgress progress) {
  using Writer = sql::StreamProgress::Writer;
  const Checked checked(*this);
  Guest::Hold& hold = *guest.hold;
  Guest::Running& running = *guest.running;
  hold.commits = progress.writer == Writer::sealing;
  guest.has_connection = progress.state.has_connection;
  if (progress.writer != Writer::held) hold.phase = Guest::Hold::Phase::ending;
  share_replication(guest, progress.writer);
  // The executor is about to undo the step.
  if (hold.is_given_up) return;
  if (!row_waiters_.empty()) row_waker_.poke();
  if (progress.locked_row) return begin_row_wait(guest, *progress.locked_row);
  std::ranges::move(progress.observed, std::back_inserter(hold.observed));
  if (progress.known || progress.is_fenced) {
    if (progress.known && !running.step.is_lookup()) LOCKSTEP_DEFENCE(stream_key_repeated);
    hold.observed.clear();
    running.reply = key_reply(progress);
    return drop_transaction(guest);
  }
  if (!progress.shortage.empty()) {
    running.reply = failed_step({.kind = StreamError::Kind::aborted,
                                 .text = "the transaction had no effect: " + progress.shortage,
                                 .reason = Reason::limit});
    return drop_transaction(guest);
  }
  if (progress.conflict) {
    if (guest.transaction->cause == Cause::fault) LOCKSTEP_DEFENCE(repeat_after_fault_conflicts);
    if (progress.is_overtaken) LOCKSTEP_DEFENCE(overtaken_scan_conflicts);
    log_conflict(*guest.transaction, progress);
    running.reply = conflict_reply(*guest.transaction, progress.is_overtaken);
    const auto& recorded = guest.transaction->record.statements;
    if (progress.is_overtaken && *progress.conflict < recorded.size())
      running.reply->error.text +=
          ". The row is from: " + beginning_of(recorded[*progress.conflict].command);
    return drop_transaction(guest);
  }
  StepReply& reply = running.reply.emplace(done_reply(progress, running.stamps));
  // An owner of release 0.5.0 never asks for origins, and could not decode a reply with them.
  for (StepReply::Details& details : reply.details)
    if (details.description && !running.terms.options.origins) details.description->origins.clear();
  if (hold.commits) {
    hold.stores_only_key = progress.is_empty_commit || running.step.is_lookup();
    if (running.terms.attempt) hold.claim->receipt = receipt_for(*running.terms.attempt, reply);
    return;
  }
  if (progress.is_empty_commit) {
    const raft::Core& core = consensus_.core();
    running.empty_commit_after = raft::Position{.index = core.last_index(), .term = core.term()};
    return drop_transaction(guest);
  }
  running.needs_confirmation = ends_with_constraint_error(reply) && !hold.is_confirmed &&
                               !LOCKSTEP_BUG(constraint_error_unconfirmed);
  if (progress.writer == Writer::released) {
    // The owner sends the step again if the error that has ended the transaction does not reach it.
    // So the transaction stays suspended, with its rowids, until the owner no longer lists it.
    const bool may_come_again = is_concurrent() && guest.recorded_step != 0 &&
                                guest.transaction->keeps_keys() &&
                                guest.transaction->can_repeat() && reply.ends_with_error();
    if (!may_come_again) return drop_transaction(guest);
    guest.transaction->cause = Cause::other_write;
    guest.transaction->rows.clear();
    return;
  }
  record(guest, progress, reply);
  if (progress.writer == Writer::suspended) return note_suspension(guest, Cause::other_write);
  finish(guest);
}

// Each commit of a stream is an entry. While the writer goes from one step straight to the next,
// those entries wait for each other, and share a sync and a message to each follower.
void StepServer::share_replication(const Guest& guest, sql::StreamProgress::Writer writer) {
  using Writer = sql::StreamProgress::Writer;
  // A request with a key that has not committed yet usually ends at once, with another step.
  const bool awaits_client = !guest.running->step.key || guest.owner != self_;
  if (writer == Writer::sealing) {
    if (waiting_holds_ > 0) consensus_.defer_next_proposal();
  } else if (writer == Writer::held ? awaits_client : waiting_holds_ == 0) {
    consensus_.flush_deferred();
  }
}

// The transaction is still open after the step.
void StepServer::record(Guest& guest, const sql::StreamProgress& progress, StepReply& reply) {
  const Step& step = guest.running->step;
  Transaction& transaction = *guest.transaction;
  guest.recorded_step = step.number;
  if (reply.details.size() > 1) guest.show(step.commands[reply.details.size() - 1]);
  transaction.in_transaction = progress.in_transaction;
  transaction.cost += progress.cost;
  transaction.repeatable = std::max(transaction.repeatable, progress.repeatable);
  transaction.keys_were_reserved = reply.keys_are_reserved = transaction.keeps_keys();
  reply.is_open = true;
  transaction.reads_clock = transaction.reads_clock || progress.reads_clock;
  const bool holds_writer = progress.writer == sql::StreamProgress::Writer::held;
  // The next leader repeats the holder of the writer with the times in its record. A transaction
  // that has since been repeated with a later time must not get those back.
  const bool has_outdated_times = transaction.is_locking && transaction.reads_clock &&
                                  !transaction.times_valid_at &&
                                  !LOCKSTEP_BUG(handover_restores_old_times);
  reply.holds_writer = holds_writer && !has_outdated_times;
  reply.seen = consensus_.core().last_index();
  transaction.reads_valid_at = reply.seen;
  if (!reply.details.empty() || !progress.rows.empty()) transaction.rows = progress.rows;
  if (transaction.times_valid_at) transaction.times_valid_at = reply.seen;
  // A locking transaction generates its keys anew in a repeat, so they need no room in its record.
  if (!transaction.keeps_keys())
    for (StepReply::Details& details : reply.details) details.keys = sql::GeneratedKeys();
  if (transaction.can_repeat())
    transaction.bytes += add_to_record(transaction.record, step, reply, counted_size);
  if (holds_writer && transaction.bytes > options_.recorded_bytes_max)
    transaction.repeatable = sql::Repeatable::never;
  reply.is_recorded = transaction.can_repeat();
  issue_ticket(guest, reply);
  if (!reply.is_recorded) {
    transaction.record.statements = {};
    return;
  }
  for (const StepReply::Details& details : reply.details)
    keep_highest(transaction.highest, details.keys);
}

void StepServer::log_conflict(const Transaction& transaction, const sql::StreamProgress& progress) {
  // The record of a transaction that has outgrown it is empty.
  if (*progress.conflict >= transaction.record.statements.size()) return;
  const Blob& command = transaction.record.statements[*progress.conflict].command;
  const TimePoint now = env_.clock.now();
  if (transaction.cause != Cause::other_write) return conflicts_.count(command, now);
  if (progress.is_overtaken) return conflicts_.blame_insert(command, now);
  // The repeat has stopped at the command. A change that it lacks is the command's own only if that
  // is a write, such as an UPDATE whose condition no longer holds.
  const auto [before, repeated] = std::ranges::mismatch(transaction.rows, progress.rows);
  const bool is_known =
      before != transaction.rows.end() &&
      (repeated != progress.rows.end() || sql::is_writing_word(sql::first_word(sql_of(command))));
  conflicts_.blame(command, is_known ? std::optional(before->row) : std::nullopt, now);
}

StepReply StepServer::conflict_reply(const Transaction& transaction, bool is_overtaken) const {
  const std::string changed =
      is_overtaken ? "it scanned a table in which another transaction has committed a higher key "
                     "than that of its own new row"
                   : "another transaction has changed what it had seen";
  const char* const remedy = transaction.is_exclusive
                                 ? "; run it again"
                                 : "; run it again, or start it with BEGIN EXCLUSIVE";
  switch (transaction.cause) {
    case Cause::first_write:
      return failed_step(first_write_conflict(true, is_concurrent()));
    case Cause::other_write:
      return failed_step(
          conflict_error("the transaction was rolled back because " + changed + remedy));
    case Cause::idle:
      return failed_step({.kind = StreamError::Kind::timed_out,
                          .text = "the transaction was rolled back because it was idle for " +
                                  to_string(options_.idle_timeout) +
                                  " (-transaction-idle-timeout), and " + changed,
                          .reason = Reason::idle});
    case Cause::other_idle:
      return failed_step({StreamError::Kind::timed_out,
                          "the transaction was rolled back because it gave way when another one "
                          "reached -transaction-idle-timeout, and " +
                              changed + "; run it again"});
    case Cause::fault:
      return failed_step({StreamError::Kind::aborted,
                          "the transaction was rolled back because it lost contact with the "
                          "leader, and " +
                              changed + "; run it again"});
  }
  std::unreachable();
}

void StepServer::drop_transaction(Guest& guest) {
  if (!row_waiters_.empty()) row_waker_.poke();
  guest.transaction.reset();
}

}  // namespace lockstep::node
