#include "statement.h"

#include <algorithm>
#include <array>
#include <limits>
#include <stdexcept>
#include <utility>

#include "background.h"
#include "connection.h"
#include "values.h"

namespace lockstep::library {

Statement::Statement(Connection& connection, sqlite3_stmt* handle, client::Statement remote,
                     Use use)
    : connection_(connection), handle_(handle), remote_(std::move(remote)), use_(use) {}

void Statement::set_columns(const std::vector<client::Column>& columns) {
  if (std::cmp_greater(columns.size(), std::numeric_limits<std::int16_t>::max()))
    throw std::length_error("the server's response has more columns than SQLite allows");
  columns_.clear();
  if (!shim_set_column_count(handle_, static_cast<int>(columns.size()))) throw std::bad_alloc();
  write_columns(columns, true);
}

void Statement::write_columns(const std::vector<client::Column>& columns, bool with_names) {
  const auto or_null = [](const std::string& text) {
    return text.empty() ? nullptr : text.c_str();
  };
  for (int index = 0; const client::Column& each : columns) {
    const std::array texts{with_names ? each.name.c_str() : nullptr, or_null(each.declared_type),
                           or_null(each.database), or_null(each.table), or_null(each.origin)};
    if (!shim_set_column(handle_, index++, texts.data())) throw std::bad_alloc();
  }
  columns_ = columns;
}

void Statement::set_description(const client::StatementResult& description) {
  set_columns(description.columns);
  prepared_.emplace(connection_.database().statements, remote_, description);
}

// This function owns no object, because a handler may leave it with longjmp().
void Statement::note_column_use(client::ColumnUse use) {
  if (needs_current_description(use)) {
    connection_.clear_interrupt_if_idle();
    ticket_ = start_description();
    take_current_description(connection_.caller().finish(ticket_));
  }
  has_shown_names_ |= use == client::ColumnUse::names;
}

bool Statement::needs_current_description(client::ColumnUse use) {
  if (!prepared_ || prepared_->has_succeeded()) return false;
  const BlockedSignals blocked;
  if (!prepared_->note_column_use(use) || phase_ == Phase::waiting || !description_verdict_.is_ok())
    return false;
  // This stays if the request throws, or a handler leaves it.
  description_verdict_ = cluster_error(
      "the statement did not run, because the types of its columns could not be read. Prepare it "
      "again");
  return true;
}

// The program may still hold the names that it has read, and they must stay valid until the step.
void Statement::take_current_description(Response response) {
  if (response.verdict.is_ok()) {
    const std::vector<client::Column>& columns = response.result.columns;
    if (has_shown_names_ && columns.size() == columns_.size()) {
      const std::vector<client::Column> shown = columns_;
      write_columns(columns, false);
      for (std::size_t i = 0; i < shown.size(); ++i) columns_[i].name = shown[i].name;
    } else {
      set_columns(columns);
    }
    prepared_.emplace(connection_.database().statements, remote_, response.result);
  }
  description_verdict_ = std::move(response.verdict);
}

// Returns whether the description may be outdated. Signals are blocked here and below, because a
// handler that leaves with longjmp() would keep the cache's lock.
bool Statement::note_execution(const client::StatementResult& result) {
  if (!prepared_ || (verdict_.is_ok() && prepared_->has_succeeded())) return false;
  const BlockedSignals blocked;
  if (verdict_.is_ok()) return prepared_->note_success(result);
  prepared_->note_failure(verdict_.code);
  return false;
}

void Statement::forget_description() {
  if (prepared_ && !prepared_->has_succeeded()) {
    const BlockedSignals blocked;
    prepared_->note_finalization();
  }
  prepared_.reset();
}

int Statement::step() {
  if (phase_ != Phase::reading) return execute() ? next_row() : report_end();
  // A write has already taken effect, so it returns all of its rows.
  if (remote_.kind == client::Statement::Kind::read &&
      sqlite3_is_interrupted(sqlite3_db_handle(handle_)) != 0) {
    verdict_ = {SQLITE_INTERRUPT};
    return report_end();
  }
  return next_row();
}

// This function owns no object, because a handler may leave it with longjmp().
bool Statement::execute() {
  reset();
  connection_.clear_interrupt_if_idle();
  phase_ = Phase::waiting;
  ++connection_.running_statements;
  shim_start(handle_);
  if (!send()) return false;
  Caller& caller = connection_.caller();
  const bool needs_description = take_result(caller.finish(ticket_));
  if (shim_callbacks(connection_.handle()).rollback != nullptr && has_rolled_back())
    connection_.call_rollback_hook();
  if (needs_description) {
    ticket_ = start_description();
    take_description(caller.finish(ticket_));
  }
  if (!verdict_.is_ok()) return false;
  phase_ = Phase::reading;
  return true;
}

Caller::Ticket Statement::start_description() {
  return connection_.caller().start(
      connection_.request_for(client::Statement::describing(remote_.sql)));
}

// Tells whether SQLite would have rolled a transaction back in the execution that has just ended.
bool Statement::has_rolled_back() {
  using enum client::Statement::Kind;
  Caller& caller = connection_.caller();
  const auto kind = remote_.kind;
  // A BEGIN succeeds inside a transaction only if that has failed.
  if (verdict_.is_ok())
    return was_in_transaction_ && (kind == rollback || kind == begin || kind == begin_deferred);
  if (was_in_transaction_) return !caller.in_transaction();
  // A write that fails outside a transaction rolls its own back, unless it fails with OR FAIL.
  if (kind != write || verdict_.has_committed) return false;
  const int primary = verdict_.code & 0xff;
  if (primary == SQLITE_CONSTRAINT) {
    const bool can_keep_rows =
        remote_.changes_rows && verdict_.code != SQLITE_CONSTRAINT_FOREIGNKEY;
    return !can_keep_rows || (caller.state().counters.changes == 0 && !has_or_fail(remote_.sql));
  }
  if (primary != SQLITE_ERROR)
    return primary == SQLITE_MISMATCH || primary == SQLITE_TOOBIG || primary == SQLITE_FULL ||
           primary == SQLITE_INTERRUPT;
  // A statement that does not compile has begun no transaction.
  ticket_ = start_description();
  return caller.finish(ticket_).verdict.is_ok();
}

bool Statement::send() {
  verdict_ = std::exchange(description_verdict_, {});
  if (verdict_.is_ok() && remote_.kind != client::Statement::Kind::rollback)
    verdict_ = connection_.obstacle(remote_);
  if (!verdict_.is_ok()) return false;
  Request request = connection_.request_for(remote_);
  for (int i = 0; i < sqlite3_bind_parameter_count(handle_); ++i) {
    const std::optional<client::Value> value = value_of(shim_argument(handle_, i));
    if (!value) {
      verdict_ = cluster_error("argument " + std::to_string(i + 1) +
                               " is a pointer, which cannot be sent to a Lockstep cluster. "
                               "Pass a list as JSON, and read it with json_each()");
      return false;
    }
    request.has_zone_argument = request.has_zone_argument || is_zone_modifier(value->bytes);
    if (i > 0) request.statement.arguments += ',';
    client::append_hrana(request.statement.arguments, *value);
  }
  was_in_transaction_ = connection_.caller().in_transaction();
  ticket_ = connection_.caller().start(std::move(request));
  return true;
}

// Returns whether the schema may have changed. Only a description has the origins of the columns.
bool Statement::take_result(Response response) {
  verdict_ = std::move(response.verdict);
  const bool is_outdated = note_execution(response.result) && remote_.pragma.empty();
  if (!verdict_.is_ok()) return false;
  rows_ = std::move(response.result.rows);
  if (remote_.changes_rows) changes_ = connection_.caller().state().counters.changes;
  const auto is_same = [](const client::Column& a, const client::Column& b) {
    return a.name == b.name && a.declared_type == b.declared_type;
  };
  if (std::ranges::equal(columns_, response.result.columns, is_same)) return is_outdated;
  set_columns(response.result.columns);
  return is_outdated || (use_ != Use::script && remote_.kind == client::Statement::Kind::read &&
                         remote_.pragma.empty());
}

void Statement::take_description(const Response& response) {
  // A change has already taken effect, and must not be reported as failed.
  if (!remote_.changes_rows) verdict_ = response.verdict;
  const auto name = &client::Column::name;
  if (std::ranges::equal(columns_, response.result.columns, {}, name, name))
    set_columns(response.result.columns);
}

int Statement::next_row() {
  shim_clear_row(handle_);
  const Result<bool> has_row = rows_.next(row_);
  if (has_row && !*has_row) return report_end();
  int code = has_row ? SQLITE_OK : SQLITE_ERROR;
  for (std::size_t i = 0; i < row_.size() && code == SQLITE_OK; ++i) {
    const Cell cell = cell_of(row_[i]);
    code = shim_set_cell(handle_, static_cast<int>(i), &cell);
  }
  if (code == SQLITE_OK) {
    shim_show_row(handle_);
    return connection_.report(SQLITE_ROW);
  }
  verdict_ = {code, has_row ? sqlite3_errstr(code) : has_row.error().text};
  if (remote_.changes_rows)
    verdict_ = lost_result_error("the statement took effect, but its result was lost: " +
                                 verdict_.message);
  return report_end();
}

void Statement::halt() {
  if (phase_ != Phase::waiting && phase_ != Phase::reading) return;
  phase_ = Phase::halted;
  --connection_.running_statements;
  shim_clear_row(handle_);
  rows_ = {};
  row_.clear();
  // SQLite counts the changes at the end, even if other statements ran between two rows.
  if (const auto changes = std::exchange(changes_, std::nullopt)) {
    const client::Counters& counters = connection_.caller().state().counters;
    shim_set_counters(sqlite3_db_handle(handle_), counters.last_insert_rowid, *changes,
                      counters.total_changes);
  }
  shim_halt(handle_);
}

int Statement::report_end() {
  halt();
  if (verdict_.is_ok()) return connection_.report(SQLITE_DONE);
  if (use_ == Use::legacy && (verdict_.code & 0xff) != SQLITE_BUSY)
    return connection_.report(SQLITE_ERROR);
  return connection_.report(verdict_);
}

int Statement::reset() {
  connection_.caller().settle(ticket_);
  if (phase_ == Phase::ready) return SQLITE_OK;
  halt();
  phase_ = Phase::ready;
  shim_rewind(handle_);
  return connection_.report(std::exchange(verdict_, {}));
}

int Statement::finalize() {
  forget_description();
  return reset();
}

// The mode changes even if the description fails. The sqlite3 shell ignores the result, and would
// otherwise run a write when it wants the plan.
int Statement::explain(int mode) {
  if (mode == sqlite3_stmt_isexplain(handle_)) return SQLITE_OK;
  if (mode < 0 || mode > 2 || use_ == Use::legacy) return SQLITE_ERROR;
  if (phase_ != Phase::ready) return SQLITE_BUSY;
  if (auto remote = translate(with_explain_mode(sqlite3_sql(handle_), mode), connection_.filename(),
                              connection_.is_read_only())) {
    forget_description();
    remote_ = *std::move(remote);
  } else {
    return connection_.report(cluster_error(remote.error().text));
  }
  shim_set_kind(handle_, sqlite3_stmt_readonly(handle_) != 0, mode);
  set_columns({});
  ticket_ = start_description();
  const Response description = connection_.caller().finish(ticket_);
  set_columns(description.result.columns);
  return connection_.report(description.verdict);
}

}  // namespace lockstep::library
