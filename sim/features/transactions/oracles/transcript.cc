#include "sim/features/transactions/oracles/transcript.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "sim/machine/util/excluded.h"
#include "sim/oracles/errors.h"

namespace lockstep::sim::hrana {
namespace {

using End = Transaction::End;
using Shown = Event::Shown;

constexpr Rule kProtocolRule{"Hrana protocol violated"};
constexpr Rule kCauseRule{"transaction error without a cause"};
constexpr Rule kAbortedRule{"aborted transaction continued"};

// The status that the manual gives for each error of a whole request.
constexpr auto kStatusOfCode =
    std::to_array<std::pair<std::string_view, unsigned>>({{"SQLITE_BUSY_SNAPSHOT", 409},
                                                          {"TRANSACTION_TIMEOUT", 409},
                                                          {"TRANSACTION_ABORTED", 409},
                                                          {"WRONG_CLUSTER", 409},
                                                          {"ALREADY_COMMITTED", 409},
                                                          {"STREAM_EXPIRED", 400},
                                                          {"SQLITE_BUSY", 503},
                                                          {"UNAVAILABLE", 503},
                                                          {"OUTCOME_UNKNOWN", 500},
                                                          {"BATON_REUSED", 400},
                                                          {"IDEMPOTENCY_KEY_REUSED", 422},
                                                          {"INVALID_REQUEST", 400},
                                                          {"REQUEST_TOO_LARGE", 413},
                                                          {"SQLITE_ERROR", 400},
                                                          {"SQLITE_FULL", 400}});

bool is_resource_error(const std::string& code) {
  return code == "SQLITE_BUSY" || code == "SQLITE_FULL" || code == "SQLITE_NOMEM" ||
         code == "SQLITE_INTERRUPT";
}

Undecided statements_from(const Call& call, std::size_t first) {
  Undecided rest{.key = call.key};
  if (call.flaw != Flaw::none) return rest;
  std::size_t number = 0;
  for (const Operation& operation : call.operations)
    for (const Step& step : operation.steps)
      if (number++ >= first && operation.kind != Operation::Kind::describe)
        rest.statements.push_back(step.statement);
  return rest;
}

bool has_written(const Event& event) {
  return event.statement.role == Role::write && event.outcome.is_ok();
}

// Whether the statements can end an open transaction, but cannot commit a write.
bool can_only_roll_back(const std::vector<Statement>& statements) {
  bool may_have_ended = false;
  for (const Statement& each : statements) {
    if (each.may_commit() || (may_have_ended && each.role == Role::write)) return false;
    may_have_ended = may_have_ended || each.may_end_transaction();
  }
  return may_have_ended;
}

// Whether a request with this key has ended a transaction on the writer.
bool has_ended_on_writer(const std::vector<Transaction>& transactions, const std::string& key) {
  return !key.empty() && std::ranges::any_of(transactions, [&key](const Transaction& each) {
    return each.key == key && each.end != End::aborted &&
           std::ranges::any_of(each.events, &Event::is_on_writer);
  });
}

bool has_last_statement_failed(const Call& call, const Reply& reply) {
  bool has_failed = false;
  for (std::size_t i = 0; i < call.operations.size(); ++i)
    for (const Outcome& outcome : reply.results[i])
      if (!call.operations[i].steps.empty() && outcome.status != Outcome::Status::skipped)
        has_failed = outcome.has_failed();
  return has_failed;
}

// The ROLLBACK with which the server ends a transaction that follows a commit with a key.
Event rollback_by_server() {
  return {.statement = {.role = Role::rollback, .sql = "ROLLBACK"},
          .outcome = {.status = Outcome::Status::ok},
          .shown = Shown::status};
}

// An attempt that executes no write does not use its key up.
bool skips_all_its_writes(const Call& call, const Reply& reply) {
  bool has_skipped = false;
  for (std::size_t i = 0; i < call.operations.size(); ++i) {
    const Operation& operation = call.operations[i];
    for (std::size_t step = 0; step < operation.steps.size(); ++step) {
      if (operation.steps[step].statement.role != Role::write) continue;
      if (operation.kind != Operation::Kind::batch ||
          reply.results[i][step].status != Outcome::Status::skipped)
        return false;
      has_skipped = true;
    }
  }
  return has_skipped;
}

// Whether a request that began outside a transaction and had no error has executed a write, and has
// undone each one with a ROLLBACK.
bool rolls_back_all_its_writes(const Call& call, const Reply& reply) {
  bool is_open = false;
  bool has_pending_write = false;
  bool has_undone_write = false;
  for (std::size_t i = 0; i < call.operations.size(); ++i) {
    const Operation& operation = call.operations[i];
    if (operation.kind == Operation::Kind::describe) continue;
    for (std::size_t step = 0; step < operation.steps.size(); ++step) {
      if (operation.kind == Operation::Kind::batch && !reply.results[i][step].is_ok()) continue;
      const Statement& statement = operation.steps[step].statement;
      if (statement.role == Role::write) has_pending_write = true;
      if (statement.role == Role::rollback && std::exchange(has_pending_write, false))
        has_undone_write = true;
      if (statement.begins() || statement.role == Role::savepoint) is_open = true;
      if (statement.may_commit() || statement.role == Role::rollback) is_open = false;
      if (has_pending_write && !is_open) return false;
    }
  }
  return has_undone_write && !has_pending_write;
}

bool has_no_write(const Call& call) {
  return std::ranges::count(call.statements(), Role::write, &Statement::role) == 0;
}

}  // namespace

void Transcript::report(PlacedRule rule, const std::string& text) {
  violations_.report(now_.time, rule, fmt::format("Hrana stream {}: {}", number_, text));
}

void Transcript::send(Call call, Moment now) {
  if (baton_uses_ > 0 && call_.flaw == Flaw::none) {
    const std::vector<Statement> earlier = call_.statements();
    if (!earlier.empty() && earlier.back().is_commit_or_rollback()) has_baton_sent_end_ = true;
  }
  call_ = std::move(call);
  sent_ = std::move(now);
  is_call_undecided_ = may_have_stored_key_ = false;
  send_again();
}

// A request counts as undecided while it is in flight.
void Transcript::send_again() {
  ++baton_uses_;
  if (!is_call_undecided_) undecided_.push_back(statements_from(call_, 0));
}

void Transcript::connection_refused() {
  if (!is_call_undecided_) undecided_.pop_back();
}

void Transcript::no_response() {
  is_call_undecided_ = true;
}

void Transcript::receive(const Reply& reply, Moment now) {
  now_ = std::move(now);
  violations_.judged(kProtocolRule);
  if (reply.status != 200) return on_request_error(reply);
  if (call_.flaw == Flaw::taken_key && reply.first_error() != nullptr) {
    is_usable_ = false;  // The statement has failed before the key was looked up.
    return;
  }
  if (on_lost_stream(reply)) return;
  if (call_.excess == Excess::certain)
    return report(kProtocolRule, "expected an error, got HTTP 200 for a request beyond a limit");
  if (call_.flaw != Flaw::none || was_baton_reused_)
    return report(kProtocolRule,
                  fmt::format("expected an error, got HTTP 200 for a request with {}",
                              call_.flaw == Flaw::invalid_body    ? "an invalid body or sql_id"
                              : call_.flaw == Flaw::other_cluster ? "the ID of another cluster"
                              : call_.flaw == Flaw::taken_key     ? "the key of another request"
                                                                  : "a baton that is not valid"));
  // A node that loses its leader runs a request without writes again, and may then find its key.
  may_have_stored_key_ |= !call_.key.empty() && has_no_write(call_) &&
                          sent_.lost_leaders != now_.lost_leaders &&
                          excluded("keyed requests that their node runs again");
  // A node that gets no response from the stream's owner looks the key up itself.
  const bool may_be_stored = !call_.key.empty() && (is_call_undecided_ || may_have_stored_key_ ||
                                                    call_.is_rerun || may_be_lost());
  if (reply.baton.empty() ? !call_.closes() && !may_be_stored : call_.closes())
    return report(kProtocolRule,
                  "the baton must be null exactly after close, got '" + reply.baton + "'");
  // Outside a transaction, each attempt can have its own stream. An earlier one may still do
  // better, or take another branch of a batch because one of its statements has failed.
  if (!is_open() && is_call_undecided_ &&
      (reply.first_error() != nullptr || skips_all_its_writes(call_, reply)) &&
      excluded("retries that differ from their first attempt")) {
    is_usable_ = false;
    return;
  }
  if (!is_open() && is_call_undecided_ && may_hide_lost_transaction(reply) &&
      // A ROLLBACK succeeds even if its transaction was lost to a conflict or a timeout. Such an
      // attempt stores no key, so an earlier one may still run and store it.
      excluded("retries whose ROLLBACK may hide a lost transaction")) {
    is_usable_ = false;
    return;
  }
  on_results(reply);
}

bool Transcript::may_hide_lost_transaction(const Reply& reply) const {
  return !call_.key.empty() && rolls_back_all_its_writes(call_, reply) &&
         (can_fail_keyed_request("SQLITE_BUSY_SNAPSHOT") ||
          can_fail_keyed_request("TRANSACTION_TIMEOUT"));
}

void Transcript::on_request_error(const Reply& reply) {
  const Outcome& error = reply.error;
  const auto* const row =
      std::ranges::find(kStatusOfCode, error.code, &decltype(kStatusOfCode)::value_type::first);
  violations_.judged(kCauseRule);
  if (row == kStatusOfCode.end() || row->second != reply.status)
    return report(kProtocolRule, fmt::format("the manual has no error with HTTP {} and {}",
                                             reply.status, error.text()));
  if (!is_expected_request_error(error.code))
    return report(kCauseRule, "a request that gave no reason for it failed with " + error.text());
  if (error.code == "BATON_REUSED" && is_open()) was_baton_reused_ = true;
  if (error.code == "OUTCOME_UNKNOWN" || error.code == "ALREADY_COMMITTED") return no_response();
  // A request with a key has an entry for that key even if its transaction has no effect.
  if (error.code == "TRANSACTION_ABORTED" && !call_.key.empty() && !is_autocommit() &&
      can_only_roll_back(statements_from(call_, 0).statements))
    return no_response();
  may_have_stored_key_ |=
      error.code == "UNAVAILABLE" && error.message.contains("has no effect") && has_no_write(call_);
  // This error is final for all attempts.
  if (error.code == "STREAM_EXPIRED") is_call_undecided_ = false;
  if (!is_call_undecided_) undecided_.pop_back();
}

void Transcript::on_results(const Reply& reply) {
  // This request has used the baton, so the earlier ones with the same baton never ran.
  undecided_.clear();
  is_call_undecided_ = has_call_run_ = has_call_committed_ = has_baton_sent_end_ = false;
  baton_uses_ = next_step_ = 0;
  pause_ = is_autocommit() ? Duration() : pause_ + elapsed(last_answered_, now_);
  longest_pause_ = std::max(longest_pause_, pause_);
  last_answered_ = sent_;
  check_failed_begin(reply);
  for (std::size_t i = 0; i < call_.operations.size(); ++i) {
    if (on_operation(call_.operations[i], reply.results[i])) continue;
    undecided_.push_back(statements_from(call_, next_step_));
    is_usable_ = false;
    return;
  }
  if (is_open() && has_ended_on_writer(transactions_, call_.key) &&
      has_last_statement_failed(call_, reply)) {
    on_executed(rollback_by_server());
    state_ = State::failed;
    is_lost_ = true;
    is_loss_unknown_ = false;
    may_be_closed_ = may_be_closed_ || has_objects();
  }
  if (!call_.key.empty() && has_call_committed_ && is_open())
    report(kProtocolRule, "a request with a key has committed and left another transaction open");
  if (is_open() && std::ranges::any_of(current().events, has_written))
    proposals_at_write_ = now_.proposals;
  // The baton of a stream that the server has closed carries neither TEMP objects nor stored SQL.
  if (reply.baton.empty() || (may_be_closed_ && has_objects())) is_usable_ = false;
}

bool Transcript::on_operation(const Operation& operation, const std::vector<Outcome>& outcomes) {
  using enum Operation::Kind;
  if (operation.kind == sequence) {
    pause_ = {};
    return on_sequence(operation, outcomes.front());
  }
  for (std::size_t i = 0; i < operation.steps.size(); ++i) {
    const Step& step = operation.steps[i];
    const bool has_run = outcomes[i].status != Outcome::Status::skipped;
    const auto explains = [&](bool autocommit) {
      return has_run == (!step.condition || step.condition->holds(outcomes, autocommit));
    };
    if (!explains(is_autocommit()) && !(may_be_closed_ && explains(!is_autocommit())))
      report(kProtocolRule,
             fmt::format("step {} of a batch, {}, {} although its condition is {}", i,
                         step.statement.text(), has_run ? "ran" : "was skipped", !has_run));
    const bool describes = operation.kind == describe;
    const Shown shown = describes         ? Shown::description
                        : step.wants_rows ? Shown::all
                                          : Shown::no_rows;
    ++next_step_;
    if (has_run) pause_ = {};
    if (has_run && !on_statement(describes ? Statement{.sql = step.statement.sql} : step.statement,
                                 outcomes[i], shown))
      return false;
  }
  if (operation.kind == batch || !operation.steps.empty()) return true;
  if (!outcomes.front().is_ok())
    report(kProtocolRule, "an operation without SQL failed with " + outcomes.front().text());
  if (operation.kind == get_autocommit && !may_be_closed_ &&
      outcomes.front().is_autocommit != is_autocommit())
    report(kProtocolRule, fmt::format("get_autocommit returned {}; expected {}",
                                      outcomes.front().is_autocommit, is_autocommit()));
  if (operation.kind == close && is_open() && has_ended_on_writer(transactions_, call_.key))
    on_executed(rollback_by_server());
  if (operation.kind == close && is_open()) end_transaction(End::aborted);
  track_stored_sql(operation);
  return true;
}

void Transcript::track_stored_sql(const Operation& operation) {
  if (operation.kind == Operation::Kind::store_sql)
    stored_ids_.insert(operation.sql_id.value_or(0));
  if (operation.kind == Operation::Kind::close_sql) stored_ids_.erase(operation.sql_id.value_or(0));
}

// The response does not say which statement has failed, unless the message names its table.
bool Transcript::on_sequence(const Operation& operation, const Outcome& outcome) {
  if (outcome.has_failed() && !outcome.message.contains(kMissingTable) &&
      excluded("failed sequences"))
    return false;
  for (std::size_t i = 0; i < operation.steps.size(); ++i) {
    const Statement& statement = operation.steps[i].statement;
    const bool fails = outcome.has_failed() && statement.sql.contains(kMissingTable);
    on_statement(statement, fails ? outcome : Outcome{.status = Outcome::Status::ok},
                 Shown::status);
    if (fails) break;
  }
  next_step_ += operation.steps.size();
  return true;
}

bool Transcript::on_statement(const Statement& statement, const Outcome& outcome, Shown shown) {
  // A driver sends no ROLLBACK after a COMMIT that never arrived. The conditions up to its BEGIN
  // still see the failed transaction.
  if (!std::exchange(has_call_run_, true) && is_failed() && statement.begins())
    state_ = State::autocommit;
  if (!is_failed()) is_lost_ = false;
  if (outcome.has_failed()) check_doubt_is_kept(outcome);
  if (is_rollback_error(outcome.code) || (is_lost_ && outcome.code == "OUTCOME_UNKNOWN"))
    return on_rollback_error(statement, outcome);
  if (is_failed() || is_closed()) {
    violations_.judged(kAbortedRule);
    if (is_failed() && statement.role == Role::rollback && outcome.is_ok()) {
      state_ = State::autocommit;
      return true;
    }
    report(
        kAbortedRule,
        fmt::format("{} returned {}, although the server has {}", statement.text(), outcome.text(),
                    is_closed() ? "closed the stream" : "rolled the transaction back"));
    return false;
  }
  if (outcome.code == "OUTCOME_UNKNOWN") {
    --next_step_;
    return false;
  }
  if (is_resource_error(outcome.code)) return on_resource_error(statement, outcome);
  if (outcome.code == "RESPONSE_TOO_LARGE") {
    // The statement has succeeded, and its changes stay.
    check_resource_error(statement, outcome);
    if (shown != Shown::description)
      on_executed({.statement = statement,
                   .outcome = {.status = Outcome::Status::ok},
                   .shown = Shown::status});
  } else if (!on_savepoint_limit(statement, outcome)) {
    on_executed({.statement = statement, .outcome = outcome, .shown = shown});
  }
  return true;
}

bool Transcript::on_savepoint_limit(const Statement& statement, const Outcome& outcome) {
  if (statement.role != Role::savepoint || !is_open() || !current().is_read_only ||
      savepoints_.size() < options_.read_only_savepoints_max)
    return false;
  // With TEMP objects the transaction runs on the writer, which has no such limit.
  if (outcome.is_ok() && !has_own_connection_)
    report(kProtocolRule, "a read-only transaction has exceeded the limit of open savepoints");
  return outcome.message.contains("open savepoints");
}

bool Transcript::on_rollback_error(const Statement& statement, const Outcome& outcome) {
  check_cause(statement, outcome);
  // With a key, a closed stream is reported as TRANSACTION_ABORTED.
  if (!call_.key.empty() || outcome.code == "STREAM_EXPIRED") may_be_closed_ = true;
  if (is_failed()) violations_.judged(kAbortedRule);
  const bool was_open = is_open();
  if (was_open) {
    current().conflicting = call_.statements();
    end_transaction(End::aborted);
    state_ = State::failed;
  }
  if (outcome.code == "STREAM_EXPIRED") state_ = State::closed;
  // A RELEASE ends the failed transaction only if it has reached SQLite.
  const bool is_ambiguous = was_open && statement.role == Role::release && began_with_savepoint_;
  if (is_failed() && (statement.is_commit_or_rollback() || is_ambiguous))
    state_ = State::autocommit;
  return !is_ambiguous;
}

bool Transcript::on_resource_error(const Statement& statement, const Outcome& outcome) {
  check_resource_error(statement, outcome);
  const std::string& code = outcome.code;
  if (code == "SQLITE_BUSY") return true;
  current().events.push_back({.statement = statement,
                              .outcome = outcome,
                              .shown = Shown::nothing,
                              .is_on_writer = has_writer_});
  if (code == "SQLITE_FULL") has_writer_ = true;
  if (is_autocommit()) end_transaction(End::aborted);
  // With a key, even a COMMIT that fails is followed by an entry.
  if (statement.may_commit() && !is_autocommit() && !call_.key.empty()) --next_step_;
  // SQLite may or may not have ended the transaction.
  return is_autocommit() || statement.role == Role::read || statement.role == Role::write;
}

void Transcript::on_executed(Event event) {
  Transaction& transaction = current();
  const Statement statement = event.statement;
  if (event.outcome.is_ok() && event.shown != Shown::description) check_suspension(statement);
  event.committed = now_.position;
  const Role role = statement.role;
  const bool is_ok = event.outcome.is_ok();
  const bool violates_constraint = event.outcome.code == "SQLITE_CONSTRAINT";
  if (statement.sql.contains("TEMP") || statement.sql.contains("ATTACH"))
    has_own_connection_ = true;
  const bool control_takes_writer = !transaction.is_read_only || has_own_connection_;
  if (role == Role::write
          ? !transaction.is_read_only
          : (role == Role::begin_immediate || role >= Role::savepoint) && control_takes_writer)
    has_writer_ = true;
  event.is_on_writer = has_writer_ || has_own_connection_;
  transaction.events.push_back(std::move(event));

  if (is_autocommit()) {
    const bool begins = statement.begins() || role == Role::savepoint;
    if (!is_ok || !begins) return end_transaction(End::committed);
    state_ = State::open;
    transaction.is_read_only = role == Role::begin_read_only;
    began_with_savepoint_ = role == Role::savepoint;
  }
  if (violates_constraint && statement.rolls_back_on_conflict())
    return end_transaction(End::rolled_back);
  if (!is_ok) return;
  if (role == Role::commit) return end_transaction(End::committed);
  if (role == Role::rollback) return end_transaction(End::rolled_back);
  if (role >= Role::savepoint) track_savepoint(statement);
}

void Transcript::track_savepoint(const Statement& statement) {
  const std::string name = statement.sql.substr(statement.sql.rfind(' ') + 1);
  if (statement.role == Role::savepoint) return savepoints_.push_back(name);
  while (!savepoints_.empty() && savepoints_.back() != name) savepoints_.pop_back();
  if (statement.role == Role::rollback_to || savepoints_.empty()) return;
  savepoints_.pop_back();
  if (savepoints_.empty() && began_with_savepoint_) end_transaction(End::committed);
}

Transaction& Transcript::current() {
  if (transactions_.empty() || transactions_.back().end != End::open) {
    transactions_.push_back({.began = sent_});
    has_writer_ = false;
    proposals_at_write_.reset();
    savepoints_.clear();
    longest_pause_ = elapsed(sent_, now_);
  }
  transactions_.back().ended = now_;
  return transactions_.back();
}

void Transcript::end_transaction(End end) {
  Transaction& transaction = current();
  transaction.end = end;
  transaction.key = call_.key;
  transaction.is_rerun = call_.is_rerun;
  if (end == End::committed && std::ranges::any_of(transaction.events, has_written))
    has_call_committed_ = true;
  state_ = State::autocommit;
}

}  // namespace lockstep::sim::hrana
