// How a write session runs an autocommit statement of a stream among the requests of a batch
// (sql/stream/batched_statement.h). The stream has the connection's counters only meanwhile.
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"
#include "sql/engine/write_session.h"
#include "sql/idempotency/stored_outcomes.h"
#include "sql/stream/batched_statement.h"

namespace lockstep::sql {

// Returns whether the statement is to run.
Result<bool> WriteSession::look_up_keys(BatchedStatement& statement, const wire::Command& key) {
  StreamProgress& progress = statement.progress;
  TRY_ASSIGN(progress.known, keys_->find(key, statement.key_digest));
  if (progress.known) return false;
  wire::Command fence;
  fence.key = statement.fence;
  TRY_ASSIGN(const auto stored_fence, keys_->find(fence, 0));
  progress.is_fenced = stored_fence.has_value();
  if (progress.is_fenced) return false;
  // A stream that holds the executor checks the room after its statement, which may free pages.
  TRY_ASSIGN(const auto refusal,
             keys_->refusal_for_room(key, context_.overlay.pages(), nullptr, false));
  if (refusal) return fail(kNeedsHold, "the database is nearly full");
  return true;
}

Result<std::optional<CommandResult>> WriteSession::run_batched(const WriteRequest& request,
                                                               const wire::Command& command,
                                                               bool shares, bool may_postpone,
                                                               Batch& batch) {
  BatchedStatement& statement = *request.statement;
  StreamProgress& progress = statement.progress;
  progress = {.state = *statement.state};
  wire::Command key;
  key.stamp = command.stamp;
  key.room = command.room;
  key.key = statement.key;
  if (!key.key.empty()) {
    TRY_ASSIGN(const bool runs, look_up_keys(statement, key));
    if (!runs) return CommandResult{};
  }
  const CounterState of_batch = counters();
  if (!LOCKSTEP_BUG(batched_counters_shared))
    set_counters(connection_->handle(), {.last_insert_id = progress.state.counters.last_insert_id,
                                         .rows_affected = progress.state.counters.rows_affected});
  StatementTrace trace;
  const auto run_statement = [&] {
    return runner_->run_for_stream(
        command, {.trace = statement.is_observed ? &trace : nullptr, .is_shared = shares},
        progress.state);
  };
  TRY_ASSIGN(StatementOutcome outcome,
             interruptibly(request, Duration::zero(), may_postpone, run_statement));
  set_counters(connection_->handle(), of_batch);
  if (connection_->authorizer().changed_connection() ||
      !connection_->authorizer().changed_settings().empty())
    return fail(kNeedsHold, "the statement has changed its connection");
  const bool rolled_back = runner_->take_rolled_back();
  batch.rolled_back = batch.rolled_back || rolled_back;
  if (shares && runner_->needs_alone() && !LOCKSTEP_BUG(batched_rollback_ignored)) {
    LOCKSTEP_DEFENCE(batched_statement_rolled_back);
    batch.rolled_back = true;
    TRY(undo_shared());
    return std::nullopt;
  }
  if (!in_transaction()) TRY(connection_->check_rolled_back());
  const auto* const error = std::get_if<SqlError>(&outcome.result.outcome);
  if (statement.is_observed && (error == nullptr || is_constraint_error(*error)))
    progress.observed.push_back(
        {.command = std::string(request.command), .keys = std::move(trace.keys)});
  progress.executed.push_back({.outcome = std::move(outcome)});
  if (statement.wants_schema_version) TRY(note_schema_version(progress));
  if (!key.key.empty() && !LOCKSTEP_BUG(batched_key_not_stored)) {
    auto stored = outcomes_to_store(statement.earlier_statements, progress.executed);
    if (!stored) return fail(kNeedsHold, "the statement has a long result");
    const Status remembered = remember(
        key, statement.key_digest, with_stream_state(std::move(*stored), progress.state), batch);
    if (!remembered && remembered.error().code == Errc::over_quota)
      return fail(kNeedsHold, "the database is nearly full");
    TRY(remembered);
  }
  // See run().
  if (!shares || rolled_back) TRY(commit());
  return CommandResult{};
}

}  // namespace lockstep::sql
