// RequestRunner: a single statement of a stream, in whatever transaction the stream has open.
#include <sqlite3.h>
#include <sqlite3_shim.h>

#include <algorithm>
#include <utility>

#include "sql/exec/counters.h"
#include "sql/exec/request_runner.h"
#include "sql/exec/table_versions.h"
#include "sql/extensions.h"
#include "sql/stream/generated_keys.h"
#include "sql/stream/overtaken_tables.h"
#include "sql/stream/row_changes.h"
#include "sql/stream/stream_statement.h"
#include "sql/stream/transaction_control.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

// Whether the error depends on memory, time or space, and so may not recur.
bool is_resource_error(const SqlError& error) {
  const int code = error.code & 0xff;
  return code == SQLITE_NOMEM || code == SQLITE_INTERRUPT || code == SQLITE_FULL ||
         code == SQLITE_IOERR || code == SQLITE_TOOBIG;
}

bool calls_nondeterministic_extension(const Statement& statement) {
  // ANALYZE and ALTER call functions that SQLite does not list.
  if (registered_extensions().names.empty() || !is_row_word(statement.word())) return false;
  const auto matches = [](const char* name) {
    return is_extension_function(to_lower(name)) ? 1 : 0;
  };
  return lockstep_sqlite3_calls_nondeterministic(statement.get(), matches) != 0;
}

Repeatable repeatability_of(const Statement& statement, const KeyChooser& chooser) {
  if (calls_nondeterministic_extension(statement)) return Repeatable::never;
  // SQLite counts BEGIN IMMEDIATE as a write.
  if (statement.is_read_only() || statement.is_explain() || statement.word() == "begin")
    return Repeatable::freely;
  // Any write can generate rowids through a trigger.
  const bool has_all_keys = lockstep_sqlite3_has_internals != 0 && !chooser.virtual_table_chose();
  return is_row_word(statement.word()) && has_all_keys ? Repeatable::freely
                                                       : Repeatable::after_fault;
}

}  // namespace

// Transaction control keeps the prepared statements, so that a stream's next transaction has them.
void RequestRunner::update_schema_after(std::string_view word, bool has_failed) {
  // PRAGMA optimize may create the table of statistics.
  if (is_row_word(word) || (word == "pragma" && connection_.authorizer().pragma() != "optimize")) {
    if (has_failed && has_uncommitted_schema_ && !connection_.in_transaction())
      forget_undone_schema();
  } else if (is_transaction_word(word)) {
    forget_undone_schema();
  } else {
    forget_schema();
    has_uncommitted_schema_ = connection_.in_transaction();
  }
}

// SQLite makes all of a statement's changes in its first step.
int RequestRunner::first_step(Statement& statement) {
  StatementTrace* const trace = stream_mode_.trace;
  KeyChooser chooser(
      {.reserved = reserved_keys_ == nullptr ? std::span<const GeneratedKey>() : *reserved_keys_,
       .supplied = stream_mode_.keys,
       .chosen = trace == nullptr ? nullptr : &trace->keys,
       .overtaken = stream_mode_.overtaken});
  const bool is_concurrent = stream_mode_.changes != nullptr;
  if (is_concurrent) {
    stream_mode_.overtaken->check(statement.get());
    stream_mode_.changes->watch();
  }
  const int code = statement.step(chooser.hook());
  if (is_concurrent) {
    stream_mode_.changes->unwatch();
    stream_mode_.overtaken->check(statement.get());
  }
  if (trace != nullptr) trace->repeatable = repeatability_of(statement, chooser);
  return code;
}

Result<bool> RequestRunner::is_unchanged_since(const wire::Command& command, LogIndex index) {
  const MeterScope meter(connection_.meter());
  const TrustScope trust(connection_.authorizer(), Trust::alone);
  begin_request(command);
  // SQLite carries out a PRAGMA when it prepares it.
  if (!is_row_word(first_word(command.statements.front().sql))) return false;
  SingleStatement single(connection_, &cache_, command.statements.front());
  const int code = single.prepare();
  if (connection_.is_fatal(code)) return std::unexpected(connection_.failure());
  return code == SQLITE_OK && versions_->is_unchanged_since(single.statement(), index);
}

Result<StatementOutcome> RequestRunner::run_for_stream(const wire::Command& command,
                                                       StreamMode mode, StreamState& state) {
  const MeterScope meter(connection_.meter());
  const TrustScope trust(connection_.authorizer(), Trust::alone);
  begin_request(command, state.total_changes);
  is_shared_ = mode.is_shared;
  is_for_stream_ = true;
  if (mode.trace != nullptr) *mode.trace = {};
  const StepBudget& budget = connection_.budget();
  const std::uint64_t budget_before = budget.left();
  stream_mode_ = mode;
  Result<StatementOutcome> outcome = run_single(command, state);
  stream_mode_ = {};
  if (!outcome || mode.trace == nullptr) return outcome;
  // Only the budget sees the work of modules and functions. It is charged in whole units, so a
  // short statement may pay for one.
  const std::uint64_t charged = budget_before - budget.left();
  const auto unit = static_cast<std::uint64_t>(budget.granularity());
  mode.trace->cost = std::max(mode.trace->cost, charged - std::min(charged, unit));
  const auto* error = std::get_if<SqlError>(&outcome->result.outcome);
  if (error != nullptr &&
      (is_resource_error(*error) || connection_.was_interrupted() || budget.is_late()))
    mode.trace->repeatable = Repeatable::never;
  return outcome;
}

Result<StatementOutcome> RequestRunner::run_single(const wire::Command& command,
                                                   StreamState& state) {
  const StreamMode& mode = stream_mode_;
  SingleStatement single(connection_, &cache_, command.statements.front());
  const int code = single.prepare_for(state, mode.has_quoting_pragmas);
  if (connection_.is_fatal(code)) return std::unexpected(connection_.failure());
  StatementOutcome outcome;
  if (code != SQLITE_OK) {
    outcome.result.outcome = SqlError{.text = error_text(connection_, code), .code = code};
    return outcome;
  }
  if (auto early = single.bind_or_describe(mode.only_describes)) return std::move(*early);
  Statement& statement = single.statement();
  const bool writes = !statement.is_read_only() && !statement.is_explain();
  if (writes && mode.is_read_only && connection_.authorizer().pragma() != "journal_mode") {
    outcome.result.outcome = SqlError{.text = kWriteInReadOnly, .code = SQLITE_READONLY};
    return outcome;
  }
  const bool changes_rows = writes && is_row_word(statement.word());
  TRY_ASSIGN(outcome.result, run_statement(command, std::move(statement)));
  single.note_end_of_deferral(state);
  if (!failed(outcome.result)) single.note_setting(state);
  if (std::holds_alternative<Counters>(outcome.result.outcome)) outcome.result.outcome = {};
  state.total_changes = connection_.total_changes();
  const CounterState counters = counters_of(connection_.handle());
  state.counters = {.last_insert_id = counters.last_insert_id,
                    .rows_affected = counters.rows_affected};
  outcome.counters = {.last_insert_id = counters.last_insert_id,
                      .rows_affected = changes_rows ? counters.rows_affected : 0};
  return outcome;
}

}  // namespace lockstep::sql
