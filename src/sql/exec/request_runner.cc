#include "sql/exec/request_runner.h"

#include <sqlite3.h>
#include <sqlite3_shim.h>

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "sql/exec/counters.h"
#include "sql/exec/table_versions.h"
#include "sql/extensions.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

constexpr std::string_view kResultTooLarge = "result too large";

bool is_one_row_statement(const wire::Statement& statement) {
  const std::string_view sql = statement.sql;
  const std::size_t end = sql.find(';');
  return (end == std::string_view::npos || is_blank(sql.substr(end + 1))) &&
         is_row_word(first_word(sql));
}

// Whether the statement's result is the rows it returns, rather than its counters.
bool returns_rows(const wire::Command& command, const Statement& statement) {
  if (statement.is_explain() && !command.no_parse) return true;
  if (statement.is_read_only()) return command.kind == wire::CommandKind::request;
  // ALTER has the columns of an internal query, and no rows.
  const bool is_internal = statement.word() == "pragma" || statement.word() == "alter";
  return sqlite3_column_count(statement.get()) > 0 && !is_internal && !command.no_parse;
}

Trust trust_of(const wire::Command& command) {
  return command.transaction ? Trust::alone_in_transaction : Trust::alone;
}

std::string timeout_error(bool is_read) {
  return is_read ? kQueryTimeout : "execute timeout";
}

}  // namespace

std::size_t bytes_of_texts(const StatementResult& result) {
  if (const auto* error = std::get_if<SqlError>(&result.outcome)) return error->text.size();
  const auto* rows = std::get_if<Rows>(&result.outcome);
  return rows == nullptr ? 0 : rows->columns.bytes();
}

std::optional<std::string> refused_whole(const wire::Command& command) {
  const bool disallowed = std::ranges::any_of(
      command.statements, [](const auto& text) { return is_disallowed_pragma(text.sql); });
  return disallowed ? std::optional<std::string>("disallowed pragma") : std::nullopt;
}

RequestRunner::RequestRunner(Connection& connection, const RequestLimits& limits,
                             StatementObserver* observer)
    : connection_(connection), limits_(limits), observer_(observer) {}

RequestRunner::~RequestRunner() {}

// A cached statement would fail when it is stepped where a new one fails when it is prepared, and
// the two responses differ.
void RequestRunner::forget_schema() {
  cache_.clear();
  schema_facts_.reset();
  vector_guard_.forget_schema();
  changed_schema_ = true;
  if (connection_.in_transaction()) has_uncommitted_schema_ = true;
  if (observer_ != nullptr) observer_->forget_schema();
}

// A function of an extension can change the schema in any statement.
void RequestRunner::forget_undone_schema() {
  if (has_uncommitted_schema_ || !registered_extensions().names.empty()) forget_schema();
  if (!connection_.in_transaction()) has_uncommitted_schema_ = false;
}

Result<bool> RequestRunner::can_share(const wire::Command& command, bool foreign_keys) {
  // A timeout would roll back the whole shared transaction.
  if (command.db_timeout > Duration::zero() ||
      !std::ranges::all_of(command.statements, is_one_row_statement))
    return false;
  TRY_ASSIGN(const SchemaFacts facts, schema_facts());
  // If a foreign key names the node's tables, storing a key commits in the middle of a request.
  return !facts.virtual_tables &&
         !(foreign_keys && (facts.deferred_constraints || facts.names_keys));
}

Result<bool> RequestRunner::schema_names_keys() {
  TRY_ASSIGN(const SchemaFacts facts, schema_facts());
  return facts.names_keys;
}

Result<RequestRunner::SchemaFacts> RequestRunner::schema_facts() {
  if (schema_facts_) return *schema_facts_;
  TRY_ASSIGN(
      const std::string found,
      connection_.value_of("SELECT coalesce(max(rootpage=0)||max(instr(lower(sql),'deferred')>0)||"
                           "max(instr(lower(sql),'sqlite_lockstep_')>0),'000') FROM sqlite_schema "
                           "WHERE type='table' AND name NOT GLOB 'sqlite_lockstep_*'"));
  return schema_facts_.emplace(SchemaFacts{.virtual_tables = found.at(0) == '1',
                                           .deferred_constraints = found.at(1) == '1',
                                           .names_keys = found.at(2) == '1'});
}

Result<std::optional<CommandResult>> RequestRunner::run_shared(const wire::Command& command) {
  CHECK(connection_.in_transaction());
  is_shared_ = true;
  TRY_ASSIGN(CommandResult result, run_texts(command));
  if (needs_alone_) return std::nullopt;
  return result;
}

Result<CommandResult> RequestRunner::run_alone(const wire::Command& command) {
  CHECK(!connection_.in_transaction());
  if (auto refusal = refused_whole(command)) return whole_error(std::move(*refusal));
  is_shared_ = false;
  if (command.transaction) TRY(connection_.run(HostSql::begin_write));
  TRY_ASSIGN(CommandResult result, run_texts(command));
  TRY_ASSIGN(result, end_transaction(command, std::move(result)));
  TRY(connection_.check_rolled_back());
  return result;
}

Result<CommandResult> RequestRunner::run_alone(const wire::Command& command,
                                               const NextSqlFn& next) {
  CHECK(!connection_.in_transaction());
  is_shared_ = false;
  if (command.transaction) TRY(connection_.run(HostSql::begin_write));
  TRY_ASSIGN(CommandResult result, run_script(command, next));
  TRY_ASSIGN(result, end_transaction(command, std::move(result)));
  TRY(connection_.check_rolled_back());
  return result;
}

Result<CommandResult> RequestRunner::end_transaction(const wire::Command& command,
                                                     CommandResult result) {
  if (!connection_.in_transaction()) return result;
  const bool has_failed = !result.statements.empty() && failed(result.statements.back()) &&
                          !LOCKSTEP_BUG(failed_transaction_kept);
  if (!command.transaction) {
    result = left_open(result);
  } else if (!has_failed) {
    TRY_ASSIGN(std::optional<std::string> error, connection_.try_run(HostSql::commit));
    if (!error) return result;
    result = whole_error(std::move(*error));
  }
  rolled_back_ = true;
  if (connection_.in_transaction()) TRY(connection_.run(HostSql::rollback));
  forget_schema();
  return result;
}

// An extension may pass an interrupt on as a generic error.
bool RequestRunner::is_timeout(int code) const {
  return code == SQLITE_INTERRUPT || (code == SQLITE_ERROR && connection_.was_interrupted());
}

void RequestRunner::begin_request(const wire::Command& command, std::int64_t earlier_changes) {
  connection_.enter(command, earlier_changes);
  connection_.limit_write(command.db_timeout);
  needs_alone_ = is_for_stream_ = false;
  result_bytes_ = 0;
}

Result<CommandResult> RequestRunner::run_script(const wire::Command& command,
                                                const NextSqlFn& next) {
  const MeterScope meter(connection_.meter());
  const TrustScope trust(connection_.authorizer(), trust_of(command));
  begin_request(command);
  CommandResult result;
  StatementResult& last = result.statements.emplace_back();
  while (!failed(last)) {
    TRY_ASSIGN(const std::string_view sql, next());
    if (sql.empty()) break;
    TRY_ASSIGN(last, run_text(command, {.sql = sql, .parameters = {}}, nullptr));
  }
  return result;
}

Result<CommandResult> RequestRunner::run_texts(const wire::Command& command) {
  const MeterScope meter(connection_.meter());
  const TrustScope trust(connection_.authorizer(), trust_of(command));
  begin_request(command);
  CommandResult result;
  for (const wire::Statement& text : command.statements) {
    if (text.sql.empty()) continue;  // rqlite's response has no entry for it.
    StatementResult& one = result.statements.emplace_back();
    if (result_bytes_ > limits_.result_bytes_max) {
      one = error_result(std::string(kResultTooLarge), false);
    } else {
      TRY_ASSIGN(one, run_text(command, text, &cache_));
      result_bytes_ += bytes_of_texts(one);
    }
    if (!failed(one)) continue;
    if (command.transaction) needs_alone_ = is_shared_;
    if (command.transaction || needs_alone_) break;
  }
  return result;
}

Result<StatementResult> RequestRunner::run_text(const wire::Command& command,
                                                const wire::Statement& text,
                                                StatementCache* cache) {
  if (auto bad_name = check_names(text.parameters))
    return error_result(std::move(*bad_name), false);
  StatementResult result;
  Preparer preparer(connection_, cache, text.sql);
  for (std::size_t bound = 0; !preparer.at_end() && !failed(result);) {
    Statement statement;
    const int code = preparer.next(statement);
    if (connection_.is_fatal(code)) return std::unexpected(connection_.failure());
    if (code != SQLITE_OK) {
      if (is_shared_ && !connection_.in_transaction()) needs_alone_ = true;
      return error_result(is_timeout(code) ? timeout_error(false) : error_text(connection_, code),
                          false);
    }
    if (statement.get() == nullptr) continue;
    std::size_t used = 0;
    if (auto unbound = bind_parameters(connection_, statement.get(), text.parameters, bound,
                                       text.parameters.size(), used))
      return error_result(std::move(*unbound), false);
    bound += used;
    TRY_ASSIGN(result, run_statement(command, std::move(statement)));
  }
  return result;
}

// Steps the statement to its end, and collects its rows if `rows` has a value. Returns SQLite's
// last code, which is SQLITE_ROW with an error if the rows could not be kept.
int RequestRunner::step(Statement& statement, std::optional<Rows>& rows, std::string& error) {
  connection_.authorizer().set_vacuuming(statement.word() == "vacuum");
  connection_.budget().arm(true);
  const ArmedScope metered(connection_.meter(), true);
  const std::uint32_t steps_before = stream_mode_.trace == nullptr ? 0 : statement.steps();
  std::size_t bytes = result_bytes_;
  const bool is_plain = !is_for_stream_ && (reserved_keys_ == nullptr || reserved_keys_->empty());
  int code = is_plain ? statement.step() : first_step(statement);
  if (versions_ != nullptr) versions_->add_writes_of(statement);
  if (rows && (code == SQLITE_ROW || code == SQLITE_DONE)) rows = statement.no_rows();
  // rqlite steps a read among writes once, and drops its rows.
  for (; code == SQLITE_ROW && (rows || !statement.is_read_only()); code = statement.step()) {
    if (!rows) continue;
    const auto row_bytes = append_row(statement.get(), *rows);
    bytes += row_bytes.value_or(0);
    if (row_bytes && bytes <= limits_.result_bytes_max) continue;
    error = row_bytes ? kResultTooLarge : sqlite3_errstr(SQLITE_NOMEM);
    break;
  }
  if (stream_mode_.trace != nullptr) stream_mode_.trace->cost = statement.steps() - steps_before;
  connection_.budget().arm(false);
  connection_.authorizer().set_vacuuming(false);
  if (is_timeout(code))
    error = timeout_error(statement.is_read_only());
  else if (code != SQLITE_ROW && code != SQLITE_DONE)
    error = error_text(connection_, code);
  if (error.empty()) result_bytes_ = bytes;
  return code;
}

// A statement with RETURNING has made all its changes before its first row, and ending it would
// keep them. An interrupt makes SQLite roll its transaction back instead.
Status RequestRunner::undo(Statement& statement, bool has_savepoint) {
  if (!has_savepoint) {
    sqlite3_interrupt(connection_.handle());
    // If a row got no memory, SQLite reports that instead, and undoes the statement too.
    const int code = statement.step();
    CHECK(code == SQLITE_INTERRUPT || code == SQLITE_NOMEM);
    lockstep_sqlite3_set_interrupted(connection_.handle(), 0);
  }
  statement.release();
  return has_savepoint ? connection_.run(HostSql::rollback_statement) : Status();
}

Result<StatementResult> RequestRunner::run_statement(const wire::Command& command,
                                                     Statement statement) {
  const bool wants_rows =
      returns_rows(command, statement) || (is_for_stream_ && statement.word() == "pragma" &&
                                           connection_.authorizer().pragma() == "journal_mode");
  const bool is_read = statement.is_read_only();
  if (connection_.budget().is_late()) return error_result(timeout_error(is_read), wants_rows);
  TRY_ASSIGN(const bool checks_vectors, vector_guard_.applies_to(command, statement));
  // The client's own transaction goes on after a result that is too large, or a wrong vector.
  const bool has_savepoint = (wants_rows || checks_vectors) && !is_read && !is_shared_ &&
                             !command.transaction && connection_.in_transaction();
  if (has_savepoint) {
    TRY_ASSIGN(std::optional<std::string> refusal, connection_.try_run(HostSql::save_statement));
    if (refusal) return error_result(std::move(*refusal), wants_rows);
  }
  if (checks_vectors) TRY(vector_guard_.begin());
  if (observer_ != nullptr) TRY(observer_->before_statement(statement));
  std::optional<Rows> rows;
  if (wants_rows) rows.emplace();
  std::string error;
  if (checks_vectors) vector_guard_.watch();
  int code = step(statement, rows, error);
  if (checks_vectors) vector_guard_.unwatch();
  if (code == SQLITE_ROW && !error.empty() && !is_read && !statement.is_explain())
    TRY(undo(statement, has_savepoint));
  statement.release();
  if (connection_.is_fatal(code)) return std::unexpected(connection_.failure());
  if (checks_vectors) {
    TRY_ASSIGN(auto ending, vector_guard_.end({code, std::move(error)}, has_savepoint));
    code = ending.code;
    error = std::move(ending.error);
  }
  if (has_savepoint && connection_.in_transaction()) {
    TRY_ASSIGN(const std::optional<std::string> refusal,
               connection_.try_run(HostSql::release_statement));
    if (error.empty()) error = refusal.value_or("");
  }
  if (observer_ != nullptr) TRY(observer_->after_statement());
  update_schema_after(statement.word(), !error.empty());
  if (!error.empty() || statement.word() == "rollback") rolled_back_ = true;
  if (!error.empty()) {
    // The error does not say which of the statement's changes SQLite has kept. Inside a transaction
    // it keeps half of an UPDATE that meets a wrong type in a STRICT table, and alone it keeps
    // none.
    const bool stays_shared = LOCKSTEP_BUG(failed_write_stays_shared) &&
                              (code & 0xff) == SQLITE_CONSTRAINT && connection_.in_transaction();
    if (is_shared_ && !stays_shared) needs_alone_ = true;
    return StatementResult{.outcome = SqlError{.text = std::move(error),
                                               .rows_wanted = wants_rows,
                                               .code = code == SQLITE_ROW ? SQLITE_TOOBIG : code}};
  }
  if (rows && rows->columns.empty()) return StatementResult{};
  if (rows) return StatementResult{.outcome = std::move(*rows), .time = {}};
  const CounterState counters = counters_of(connection_.handle());
  return StatementResult{.outcome = Counters{.last_insert_id = counters.last_insert_id,
                                             .rows_affected = counters.rows_affected},
                         .time = {}};
}

}  // namespace lockstep::sql
