// What can justify an error of the server, or the suspension of a transaction.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "base/duration.h"
#include "sim/features/transactions/oracles/transcript.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/errors.h"

namespace lockstep::sim::hrana {
namespace {

constexpr Rule kErrorCauseRule{"transaction error without a cause"};
constexpr Rule kSuspensionRule{"transaction suspended without a cause"};
// More than a node needs to record a statement, or an argument, besides its text.
constexpr std::size_t kStatementOverheadBytes = 200;
constexpr std::size_t kArgumentOverheadBytes = 16;

std::size_t record_bytes_max(const Statement& statement) {
  std::size_t bytes = statement.sql.size() + kStatementOverheadBytes;
  for (const Argument& argument : statement.arguments)
    bytes += literal_of(argument.value).size() + kArgumentOverheadBytes;
  return bytes;
}

// Whether the request can begin a transaction after another of its steps.
bool begins_later_transaction(const Call& call) {
  bool is_first = true;
  for (const Operation& operation : call.operations) {
    for (const Step& step : operation.steps) {
      if (std::exchange(is_first, false)) continue;
      if (step.statement.begins() || step.statement.role == Role::savepoint) return true;
    }
  }
  return false;
}

}  // namespace

bool Transcript::is_expected_request_error(const std::string& code) const {
  const bool has_key = !call_.key.empty();
  // The ledger of causes judges these, the aborts and the full disks below.
  if (is_transient_error(code)) return true;
  if (code == "INVALID_REQUEST") return call_.flaw == Flaw::invalid_body;
  if (code == "REQUEST_TOO_LARGE")
    return call_.flaw == Flaw::invalid_body || call_.excess != Excess::none;
  if (code == "ALREADY_COMMITTED")
    return has_key && options_.stored_responses_are_short && call_.flaw == Flaw::none &&
           (is_call_undecided_ || call_.is_rerun || may_be_lost());
  if (code == "WRONG_CLUSTER") return call_.flaw == Flaw::other_cluster;
  if (code == "IDEMPOTENCY_KEY_REUSED") return call_.flaw == Flaw::taken_key;
  if (code == "BATON_REUSED")
    return call_.flaw == Flaw::old_baton || (baton_uses_ > 1 && call_.flaw != Flaw::unknown_baton);
  if (code == "STREAM_EXPIRED")
    return (has_key && !is_autocommit()) || call_.flaw == Flaw::old_baton ||
           call_.flaw == Flaw::unknown_baton || (!call_.baton.empty() && !is_baton_portable());
  // With a key, an abort of any statement fails the whole request.
  if (code == "TRANSACTION_ABORTED")
    return has_key || !is_autocommit() || may_be_closed_ || call_.flaw == Flaw::old_baton;
  return has_key && can_fail_keyed_request(code);
}

// The commits of a request with a key form one entry, and the request keeps the writer until that
// entry is complete. An error in between therefore replaces all its results.
bool Transcript::can_fail_keyed_request(const std::string& code) const {
  // The key itself needs room.
  if (code == "SQLITE_FULL") return true;
  // The entry cannot hold a transaction that is still open.
  if (code == "SQLITE_ERROR") return begins_later_transaction(call_);
  const Moment& began = is_open() ? transactions_.back().began : sent_;
  // Only a repeat can conflict, so the request must have lost the writer.
  if (code == "SQLITE_BUSY_SNAPSHOT")
    return may_change_leader(began, now_) || began.suspended_steps != now_.suspended_steps;
  // The leader cannot tell a slow node between two steps from an idle client.
  return code == "TRANSACTION_TIMEOUT" && (began.idle_timeouts != now_.idle_timeouts ||
                                           elapsed(began, now_) >= options_.limits.total_timeout);
}

// Precondition of these two: is_open().
bool Transcript::is_recordable() {
  if (options_.records_share_little_memory) return false;
  std::size_t bytes = 0;
  for (const Event& each : current().events) {
    if (each.shown == Event::Shown::nothing) return false;
    bytes += record_bytes_max(each.statement);
  }
  // The server may have executed the rest of the request in advance.
  for (const Statement& each : call_.statements()) {
    if (each.sql.contains("TEMP") || each.sql.contains("ATTACH")) return false;
    bytes += record_bytes_max(each);
  }
  // With a key, the record includes the earlier transactions of the request.
  return !has_own_connection_ && bytes <= options_.limits.recorded_bytes_max &&
         !(has_call_committed_ && !call_.key.empty());
}

// Concurrent mode and the idle timeout of another transaction let any waiting write suspend it.
bool Transcript::may_yield_to_writes() {
  const Moment& began = current().began;
  return began.concurrent_steps != now_.concurrent_steps ||
         began.idle_timeouts != now_.idle_timeouts;
}

void Transcript::check_cause(const Statement& statement, const Outcome& error) {
  violations_.judged(kErrorCauseRule);
  const auto refute = [&](const std::string& why) {
    report(kErrorCauseRule,
           fmt::format("{} failed with {}, but {}", statement.text(), error.text(), why));
  };
  if (error.code == "STREAM_EXPIRED") {
    if (error.message.contains("the leader has changed") && is_open() && !has_own_connection_ &&
        !may_be_closed_ && current().began.is_version_2 && now_.is_version_2)
      refute("a stream without TEMP objects survives that");
    return;
  }
  const bool needs_nothing =
      statement.role == Role::rollback ||
      (is_autocommit() && statement.role == Role::read && !has_own_connection_);
  if (error.code == "TRANSACTION_ABORTED" && needs_nothing && call_.key.empty())
    return refute("the server had nothing to roll back for it");
  // The time limit counts from when the BEGIN takes the writer, so a slow worker can use it up.
  if (is_autocommit() && statement.role == Role::begin_immediate &&
      error.code == "TRANSACTION_TIMEOUT" &&
      elapsed(sent_, now_) >= options_.limits.total_timeout &&
      excluded("a BEGIN that uses up the time limit"))
    return;
  if (is_autocommit() && error.code != "TRANSACTION_ABORTED" && call_.key.empty())
    return refute("no transaction was open");
  if (!is_open()) return;
  const bool is_conflict = error.code == "SQLITE_BUSY_SNAPSHOT";
  if (is_recordable() && (is_conflict || error.message.contains("has changed what it had") ||
                          error.message.contains("has committed a higher key")))
    current().conflict = error.text();
  if (is_recordable() &&
      (error.message.contains("cannot be repeated") || error.message.contains("out of contact")))
    return refute("its transaction can be recorded and repeated");
  const bool takes_writer =
      !has_writer_ && statement.role != Role::read && statement.role != Role::commit;
  if (is_conflict && !takes_writer && !(has_writer_ && may_yield_to_writes()))
    refute("outside concurrent mode, only the statement that takes the writer can have a conflict");
  if (error.code == "TRANSACTION_TIMEOUT") check_timeout(statement, error);
}

// A BEGIN IMMEDIATE runs together with the write that follows it, and either may be the cause of an
// abort. If the BEGIN got that error, the write would commit outside its transaction. Only the
// start of a request is judged, because the server may stop looking ahead later.
void Transcript::check_failed_begin(const Reply& reply) {
  if (!is_autocommit()) return;
  std::vector<std::pair<const Step*, const Outcome*>> steps;
  for (std::size_t i = 0; i < call_.operations.size() && steps.size() < 2; ++i) {
    const Operation& operation = call_.operations[i];
    if (operation.kind != Operation::Kind::execute && operation.kind != Operation::Kind::batch)
      return;
    for (std::size_t step = 0; step < operation.steps.size(); ++step)
      steps.emplace_back(&operation.steps[step], &reply.results[i][step]);
  }
  if (steps.size() < 2) return;
  const auto [begin, begun] = steps[0];
  const auto [write, written] = steps[1];
  if (begin->statement.role != Role::begin_immediate || write->statement.role != Role::write ||
      begin->condition || write->condition ||
      record_bytes_max(write->statement) > options_.look_ahead_bytes)
    return;
  // With query_only the BEGIN runs alone, and a write that has nothing to do still succeeds.
  if (write->statement.sql.contains("EXISTS")) return;
  // A request that has been refused memory does not look ahead, so its BEGIN runs alone.
  if (now_.memory_pressure >= sent_.time && excluded("failed BEGINs under memory pressure")) return;
  violations_.judged("aborted transaction continued");
  if (begun->code.starts_with("TRANSACTION_") && written->is_ok())
    report("aborted transaction continued",
           fmt::format("{} failed with {}, and {} then committed by itself",
                       begin->statement.text(), begun->text(), write->statement.text()));
}

// The idle timeout only suspends a transaction that can be recorded and has more than the lock.
void Transcript::check_timeout(const Statement& statement, const Outcome& error) {
  const node::StreamOptions& limits = options_.limits;
  const bool may_hold = has_writer_ || has_own_connection_ || statement.role != Role::read;
  const Duration age = elapsed(current().began, now_);
  if (may_hold && age >= limits.total_timeout) return;
  if (longest_pause_ >=
      limits.read_idle_timeout + (proposals_at_write_ ? limits.idle_timeout : Duration()))
    return;
  const bool was_idle = may_hold && longest_pause_ >= limits.idle_timeout;
  // As in SQLite, a BEGIN IMMEDIATE inside a transaction takes the lock before it fails.
  const auto locks = [](const Event& event) {
    return event.shown != Event::Shown::description &&
           event.statement.role == Role::begin_immediate;
  };
  const bool has_only_lock =
      std::ranges::any_of(current().events, locks) &&
      std::ranges::all_of(current().events, [](const Event& event) {
        return event.shown == Event::Shown::description || event.statement.begins();
      });
  if (was_idle && (!is_recordable() || has_only_lock)) return;
  if (was_idle || (has_writer_ && current().began.idle_timeouts != now_.idle_timeouts)) {
    current().conflict = error.text();
    return;
  }
  report(kErrorCauseRule,
         fmt::format(
             "{} failed with {}, but the transaction was at most {} old and idle for at most {}",
             statement.text(), error.text(), to_string(age), to_string(longest_pause_)));
}

void Transcript::check_resource_error(const Statement& statement, const Outcome& error) {
  violations_.judged(kErrorCauseRule);
  const std::string& code = error.code;
  // The ledger of causes judges these.
  if (is_transient_error(code) || code == "SQLITE_FULL") return;
  if (code == "RESPONSE_TOO_LARGE" && options_.responses_are_short &&
      excluded("results beyond a lowered limit"))
    return;
  report(kErrorCauseRule, fmt::format("{} failed with {}, but no such fault has occurred",
                                      statement.text(), error.text()));
}

// If another stream has committed between two requests of a transaction that had changed rows, and
// the transaction goes on, it was suspended.
void Transcript::check_suspension(const Statement& statement) {
  if (!proposals_at_write_ || statement.role == Role::rollback) return;
  violations_.judged(kSuspensionRule);
  if (*proposals_at_write_ >= sent_.proposals ||
      (may_yield_to_writes() && !current().is_exclusive()))
    return;
  if ((may_change_leader(current().began, now_) ||
       longest_pause_ >= std::min(options_.owner_silence, options_.limits.idle_timeout)) &&
      excluded("suspensions after a failover or a pause"))
    return;
  report(kSuspensionRule,
         fmt::format("another transaction committed between a write and {}, but the transaction is "
                     "locking, the leader is the same, and its client was not idle for {}",
                     statement.text(), to_string(options_.limits.idle_timeout)));
}

}  // namespace lockstep::sim::hrana
