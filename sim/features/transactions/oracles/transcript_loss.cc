// The rules for batons that outlive their stream. A baton that was issued outside a transaction
// works on every node. Any other needs its owner; without it, the response has status 200, executes
// nothing, and keeps the rest of the transaction from committing by itself.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "sim/features/transactions/oracles/transcript.h"

namespace lockstep::sim::hrana {
namespace {

// A lost stream answers ROLLBACK and the operations without SQL like any other.
bool proves_live_stream(const Call& call, const Reply& reply) {
  for (std::size_t i = 0; i < reply.results.size(); ++i) {
    const Operation& operation = call.operations[i];
    if (operation.kind == Operation::Kind::store_sql) return true;
    for (std::size_t step = 0; step < operation.steps.size(); ++step) {
      const bool has_run = operation.kind != Operation::Kind::batch ||
                           reply.results[i][step].status != Outcome::Status::skipped;
      if (has_run && operation.steps[step].statement.role != Role::rollback) return true;
    }
  }
  return false;
}

}  // namespace

bool Transcript::has_undecided_statements() const {
  return std::ranges::any_of(undecided_,
                             [](const Undecided& each) { return !each.statements.empty(); });
}

void Transcript::take_over(Transcript& earlier) {
  predecessor_ = earlier.number_;
  earlier.successor_ = number_;
  last_answered_ = earlier.last_answered_;
  if (earlier.state_after_loss_) {
    state_ = *earlier.state_after_loss_;
    is_lost_ = is_failed();
    is_loss_unknown_ = earlier.is_loss_unknown_;
    last_answered_ = earlier.sent_;
    return;
  }
  // The baton may still belong to the old stream, whose transaction the client can only roll back.
  state_ = earlier.is_open() ? State::failed : earlier.state_;
  is_usable_ = !earlier.has_own_connection_;
  is_lost_ = earlier.is_lost_;
  is_loss_unknown_ = earlier.is_loss_unknown_;
  may_be_closed_ = earlier.may_be_closed_;
  stored_ids_ = earlier.stored_ids_;
  baton_uses_ = earlier.baton_uses_;
  has_baton_sent_end_ = earlier.has_baton_sent_end_;
  call_ = earlier.call_;
}

bool Transcript::is_baton_portable() const {
  return (is_autocommit() || (is_failed() && is_lost_)) && !has_objects() && !may_be_closed_;
}

// Its owner has reported the stream's end to an earlier request, may have forgotten why it ended,
// or may be out of reach.
bool Transcript::may_be_lost() const {
  if (call_.baton.empty() || (is_baton_portable() && is_autocommit())) return false;
  // A lagging node relays a portable baton to the leader that it knows. It gives up the request
  // when it stops following that leader, which can be long after the election.
  if (is_baton_portable() && sent_.lost_leaders != now_.lost_leaders) return true;
  return options_.forgets_batons || baton_uses_ > 1 ||
         last_answered_.node_changes != now_.node_changes ||
         elapsed(sent_, now_) >= options_.owner_timeout ||
         may_change_leader(last_answered_, now_) || !last_answered_.is_version_2;
}

bool Transcript::on_lost_stream(const Reply& reply) {
  if (!call_.key.empty() || call_.flaw == Flaw::unknown_baton) return false;
  const Outcome* const error = reply.first_error();
  if (call_.flaw == Flaw::old_baton && reports_loss(error)) {
    undecided_.pop_back();
    return true;
  }
  if (!reports_loss(error)) {
    if (!may_be_lost() || proves_live_stream(call_, reply) || call_.flaw == Flaw::old_baton)
      return false;
    // The client cannot tell whether it still has its stream.
    const bool only_ends =
        call_.flaw == Flaw::none && !has_objects() && !is_call_undecided_ &&
        std::ranges::all_of(call_.statements(), &Statement::is_commit_or_rollback);
    if (only_ends) was_baton_reused_ = false;
    if (!only_ends) is_usable_ = false;
    return !only_ends;
  }
  violations_.judged("transaction error without a cause");
  // A baton that was issued outside a transaction has no owner to lose, whatever has happened. For
  // any other, the ledger of causes judges the loss.
  if (call_.baton.empty() || (is_baton_portable() && is_autocommit()))
    report("transaction error without a cause",
           fmt::format("a request failed with {}, but its baton was issued outside a transaction",
                       error->text()));
  check_refusals(reply);
  check_doubt_is_kept(*error);
  is_loss_unknown_ = error->code == "OUTCOME_UNKNOWN";
  // TRANSACTION_ABORTED is final for all attempts.
  if (error->code != "OUTCOME_UNKNOWN") undecided_.pop_back();
  if (reply.baton.empty()) is_usable_ = false;
  return true;
}

// TRANSACTION_ABORTED tells the client to run the transaction again, which could double it. With a
// key, that code also stands for a closed stream.
void Transcript::check_doubt_is_kept(const Outcome& error) {
  if (!is_failed() || !is_lost_ || !is_loss_unknown_) return;
  violations_.judged("transaction outcome contradicts response");
  if (error.code == "TRANSACTION_ABORTED" &&
      (call_.key.empty() || !error.message.starts_with("the stream was closed")))
    report("transaction outcome contradicts response",
           fmt::format("a statement failed with {}, but its transaction was lost during a request "
                       "that may have committed it",
                       error.text()));
}

// Also sets state_after_loss_.
void Transcript::check_refusals(const Reply& reply) {
  violations_.judged("aborted transaction continued");
  if (const std::string skipped = wrongly_skipped_step(call_, reply); !skipped.empty())
    report("transaction outcome contradicts response", skipped);
  bool is_inside = !is_autocommit();
  bool has_met_end = false;
  for (std::size_t i = 0; i < reply.results.size(); ++i) {
    const Operation& operation = call_.operations[i];
    if (operation.kind == Operation::Kind::sequence && reply.results[i].front().is_ok())
      report("aborted transaction continued", "a sequence succeeded on a lost stream");
    if (operation.kind != Operation::Kind::execute && operation.kind != Operation::Kind::batch)
      continue;
    // A step whose condition is false after the refusals is not skipped if it may have run. It does
    // not end the transaction, and later conditions take it as skipped.
    std::vector<Outcome> taken = reply.results[i];
    for (std::size_t step = 0; step < operation.steps.size(); ++step) {
      const Statement& statement = operation.steps[step].statement;
      const Outcome& outcome = reply.results[i][step];
      if (outcome.status == Outcome::Status::skipped) continue;
      // The stored SQL is lost too.
      const bool is_known = !operation.steps[step].sql_id;
      const std::optional<Condition>& condition = operation.steps[step].condition;
      const bool is_taken =
          outcome.code != "OUTCOME_UNKNOWN" || !condition || condition->holds(taken, !is_inside);
      if (!is_taken) taken[step] = {};
      const bool must_succeed =
          is_taken && is_inside && !has_met_end && is_known && statement.role == Role::rollback;
      if (must_succeed ? !outcome.is_ok() : !reports_loss(&outcome))
        report("aborted transaction continued",
               fmt::format("{} returned {} on a lost stream", statement.text(), outcome.text()));
      if (!is_known || !statement.is_commit_or_rollback()) continue;
      has_met_end = true;
      if (is_taken) is_inside = false;
    }
  }
  if (reply.baton.empty() != call_.closes())
    report(
        "Hrana protocol violated",
        "the baton of a lost stream must be null exactly after close, got '" + reply.baton + "'");
  if (reply.baton.empty()) return;
  // If the client has sent the end of the transaction before, the owner may or may not have seen
  // it. Only the baton's first character tells.
  const std::vector<Statement> statements = call_.statements();
  const bool may_have_ended = has_baton_sent_end_ || (baton_uses_ > 1 && !statements.empty() &&
                                                      statements.back().is_commit_or_rollback());
  if (is_inside && (may_have_ended || may_be_closed_)) is_inside = reply.baton.starts_with('t');
  state_after_loss_ = is_inside ? State::failed : State::autocommit;
}

}  // namespace lockstep::sim::hrana
