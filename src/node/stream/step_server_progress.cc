// What the StepServer makes of the writer's work on a step: its reply, its record and its rowids.
#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "base/bugs.h"
#include "base/duration.h"
#include "node/stream/step_codec.h"
#include "node/stream/step_server_guest.h"
#include "sql/long_result.h"

namespace lockstep::node {
namespace {

constexpr int kSqliteFull = 13;

std::optional<std::string> response_in(sql::CommandResult stored) {
  if (stored.statements.size() != 1) return std::nullopt;
  auto* const rows = std::get_if<sql::Rows>(&stored.statements.front().outcome);
  if (rows == nullptr || rows->cells.size() != 1) return std::nullopt;
  auto* const bytes = std::get_if<sql::Bytes>(&rows->cells.front());
  return bytes == nullptr ? std::nullopt : std::optional(std::move(bytes->value));
}

StepReply known_reply(sql::CommandResult known) {
  using enum StreamError::Kind;
  StepReply reply{.status = StepReply::Status::known,
                  .error = {known.key_taken ? key_taken : sql, known.error}};
  if (known.first_done != LogIndex{}) reply.error.kind = repeated;
  if (reply.error.kind == sql) reply.error.sqlite_code = kSqliteFull;  // The key has no room.
  reply.response = response_in(std::move(known));
  return reply;
}

StepReply done_reply(sql::StreamProgress& progress, const std::vector<wire::Stamp>& stamps) {
  StepReply reply{.state = std::move(progress.state), .in_transaction = progress.in_transaction};
  for (sql::ExecutedStatement& executed : progress.executed) {
    reply.results.statements.push_back(std::move(executed.outcome.result));
    reply.details.push_back({.counters = executed.outcome.counters,
                             .description = std::move(executed.outcome.description),
                             .stamp = stamps.at(reply.details.size()),
                             .digest = executed.digest,
                             .keys = std::move(executed.keys)});
  }
  return reply;
}

bool ends_with_constraint_error(const StepReply& reply) {
  return reply.ends_with_error() &&
         sql::is_constraint_error(std::get<sql::SqlError>(reply.results.statements.back().outcome));
}

wire::Receipt receipt_for(const wire::AttemptId& attempt, const StepReply& reply) {
  wire::Receipt receipt{.sender = attempt.sender, .request = attempt.request};
  if (sql::is_long(reply.results)) return receipt;
  std::string result = encode_step_reply(reply);
  if (result.size() <= wire::kReceiptResultBytesMax) receipt.result = std::move(result);
  return receipt;
}

}  // namespace

void StepServer::on_progress(Guest& guest, sql::StreamProgress progress) {
  using Writer = sql::StreamProgress::Writer;
  Guest::Hold& hold = *guest.hold;
  Guest::Running& running = *guest.running;
  hold.commits = progress.writer == Writer::sealing;
  guest.has_connection = progress.state.has_connection;
  if (progress.writer != Writer::held) hold.phase = Guest::Hold::Phase::ending;
  share_replication(guest, progress.writer);
  // The executor is about to undo the step.
  if (hold.is_given_up) return;
  std::ranges::move(progress.observed, std::back_inserter(hold.observed));
  if (progress.known || progress.is_fenced) {
    hold.observed.clear();
    running.reply =
        progress.known
            ? known_reply(std::move(*progress.known))
            : failed_step({StreamError::Kind::closed, "its commit was sent again to another node"});
    return drop_transaction(guest);
  }
  if (progress.conflict) {
    running.reply = conflict_reply(guest, *progress.conflict);
    return drop_transaction(guest);
  }
  StepReply& reply = running.reply.emplace(done_reply(progress, running.stamps));
  if (hold.commits) {
    // The entry's pages now keep its rowids from being generated again.
    reserve(*guest.transaction, false);
    if (running.terms.attempt) hold.claim->receipt = receipt_for(*running.terms.attempt, reply);
    return;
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
  // A request with a key usually ends at once, with another step.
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
  reply.holds_writer = progress.writer == sql::StreamProgress::Writer::held;
  reply.seen = consensus_.core().last_index();
  if (transaction.times_valid_at) transaction.times_valid_at = reply.seen;
  if (transaction.can_repeat()) transaction.bytes += add_to_record(transaction.record, step, reply);
  if (reply.holds_writer && transaction.bytes > options_.recorded_bytes_max)
    transaction.repeatable = sql::Repeatable::never;
  reply.is_recorded = transaction.can_repeat();
  reserve(transaction, false);
  if (!reply.is_recorded) {
    transaction.record.statements = {};
    return;
  }
  for (const StepReply::Details& details : reply.details) transaction.add_keys(details.keys);
  reserve(transaction, true);
}

StepReply StepServer::conflict_reply(Guest& guest, std::size_t statement) {
  const Transaction& transaction = *guest.transaction;
  conflicts_.conflicted(sql_of(transaction.record.statements.at(statement).command),
                        transaction.cause == Cause::other_write, env_.clock.now());
  const std::string changed = "another transaction has changed what it had seen";
  switch (transaction.cause) {
    case Cause::first_write:
      return failed_step(first_write_conflict(true));
    case Cause::other_write:
      return failed_step(conflict_error("the transaction was rolled back because " + changed +
                                        "; run it again, or start it with BEGIN EXCLUSIVE"));
    case Cause::idle:
      return failed_step({StreamError::Kind::timed_out,
                          "the transaction was rolled back because it was idle for " +
                              to_string(options_.idle_timeout) +
                              " (-transaction-idle-timeout), and " + changed});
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

void StepServer::Transaction::add_keys(const sql::GeneratedKeys& keys) {
  if (!keeps_keys()) return;
  for (const sql::GeneratedKey& key : keys) {
    const auto found = std::ranges::find(highest, key.table, &sql::GeneratedKey::table);
    if (found == highest.end()) {
      highest.push_back(key);
    } else {
      found->rowid = std::max(found->rowid, key.rowid);
    }
  }
}

void StepServer::reserve(Transaction& transaction, bool is_reserved) {
  if (LOCKSTEP_BUG(keys_not_reserved)) return;
  if (std::exchange(transaction.is_reserved, is_reserved) == is_reserved) return;
  KeyReservations& reservations = proposer_.reservations();
  is_reserved ? reservations.add(transaction.highest) : reservations.remove(transaction.highest);
}

// The guest has missed the takeover, so another transaction may have been told its rowids since.
// That one keeps them.
void StepServer::withhold_taken_keys(const Guest& guest, sql::TransactionRecord& record) const {
  std::set<std::pair<std::uint32_t, std::int64_t>> taken;
  for (const auto& [id, other] : guests_) {
    if (id == guest.id || !other->transaction || !other->transaction->keys_were_reserved) continue;
    for (const sql::RecordedStatement& statement : other->transaction->record.statements)
      for (const sql::GeneratedKey& key : statement.keys) taken.emplace(key.table, key.rowid);
  }
  const auto is_taken = [&](const sql::GeneratedKey& key) {
    return taken.contains({key.table, key.rowid});
  };
  for (sql::RecordedStatement& statement : record.statements)
    if (std::ranges::any_of(statement.keys, is_taken)) statement.keys.clear();
}

void StepServer::drop_transaction(Guest& guest) {
  if (guest.transaction) reserve(*guest.transaction, false);
  guest.transaction.reset();
}

}  // namespace lockstep::node
