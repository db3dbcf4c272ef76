// RequestRunner: a single statement of a stream, in whatever transaction the stream has open.
#include <sqlite3.h>

#include <utility>

#include "sql/exec/counters.h"
#include "sql/exec/request_runner.h"
#include "sql/stream/stream_statement.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {

Result<StatementOutcome> RequestRunner::run_for_stream(const wire::Command& command,
                                                       StreamMode mode, StreamState& state) {
  const MeterScope meter(connection_.meter());
  const TrustScope trust(connection_.authorizer(), Trust::alone);
  begin_request(command, state.total_changes);
  is_shared_ = false;
  is_for_stream_ = true;
  SingleStatement single(connection_, &cache_, command.statements.front());
  const int code = single.prepare();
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
