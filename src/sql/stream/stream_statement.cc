#include "sql/stream/stream_statement.h"

#include <sqlite3.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/bugs.h"
#include "base/check.h"
#include "sql/sandbox/pragma_policy.h"
#include "sql/stream/pragma_results.h"

namespace lockstep::sql {
namespace {

constexpr std::size_t kSettingBytesMax = 1024;

StatementOutcome refused_statement(std::string text, int code) {
  return {.result = {.outcome = SqlError{.text = std::move(text), .code = code}}};
}

// The positions of the parameter with this name, or of all that have it after a prefix.
std::vector<int> positions_of(sqlite3_stmt* statement, std::string_view name) {
  std::vector<int> positions;
  for (const char* prefix : {"", ":", "@", "$", "?"}) {
    const std::string whole = prefix + std::string(name);
    const int position = sqlite3_bind_parameter_index(statement, whole.c_str());
    if (position != 0) positions.push_back(position);
  }
  return positions;
}

std::optional<ColumnOrigin> origin_of_column(sqlite3_stmt* statement, int column) {
  const char* const database = sqlite3_column_database_name(statement, column);
  const char* const name = sqlite3_column_origin_name(statement, column);
  if (database == nullptr || name == nullptr) return std::nullopt;
  return ColumnOrigin{.database = database, .column = name};
}

StatementDescription description_of(Statement& statement) {
  StatementDescription description{.parameters = {},
                                   .columns = statement.no_rows().columns,
                                   .is_explain = statement.is_explain(),
                                   .is_read_only = statement.is_read_only()};
  for (int i = 1; i <= sqlite3_bind_parameter_count(statement.get()); ++i) {
    const char* const name = sqlite3_bind_parameter_name(statement.get(), i);
    description.parameters.push_back(name == nullptr ? std::nullopt
                                                     : std::optional<std::string>(name));
  }
  for (int i = 0; std::cmp_less(i, description.columns.size()); ++i)
    description.origins.push_back(origin_of_column(statement.get(), i));
  return description;
}

}  // namespace

int SingleStatement::prepare() {
  int code = SQLITE_OK;
  while (code == SQLITE_OK && statement_.get() == nullptr && !preparer_.at_end())
    code = preparer_.next(statement_);
  return code;
}

// A reader has no use for defer_foreign_keys, except to learn whether its statement ends it.
int SingleStatement::resume_deferral(const StreamState& state) {
  if (!defers_foreign_keys(state)) return SQLITE_OK;
  if (connection_.role() == Role::reader) {
    if (connection_.in_transaction()) return SQLITE_OK;
    // Loading the schema would end it too. prepare() reports a failure.
    if (connection_.schema_pin().take() != SQLITE_OK) return SQLITE_OK;
  } else if (connection_.in_transaction() &&
             connection_.authorizer().changed_settings().contains(kDeferForeignKeys)) {
    return SQLITE_OK;
  }
  if (connection_.settings().defer_foreign_keys()) return SQLITE_OK;
  return sqlite3_extended_errcode(connection_.handle());
}

int SingleStatement::prepare_for(const StreamState& state, bool has_quoting_pragmas) {
  if (const int resumed = resume_deferral(state); resumed != SQLITE_OK) return resumed;
  const int code = prepare();
  if (code != SQLITE_OK || statement_.get() == nullptr || !preparer_.at_end()) return code;
  // A stream that already has the setting proves the cluster version to a node that lags.
  const std::string& pragma = connection_.authorizer().pragma();
  if (is_quoting_setting(pragma) && !has_quoting_pragmas && !state.pragmas.contains(pragma) &&
      !LOCKSTEP_BUG(quoting_set_too_early))
    return code;
  setting_ = connection_.authorizer().setting();
  if (!setting_.empty()) setting_value_ = connection_.authorizer().setting_value();
  if (setting_ == "analysis_limit" && !analysis_limit_of(setting_value_)) setting_.clear();
  const std::string substitute = substitute_for_pragma(connection_, text_.sql, state);
  return substitute.empty() ? code : Preparer(connection_, nullptr, substitute).next(statement_);
}

std::optional<StatementOutcome> SingleStatement::bind_or_describe(bool only_describes) {
  if (!preparer_.at_end())
    return refused_statement(
        "the SQL text has more than one statement; send them one by one, or as a sequence",
        SQLITE_MISUSE);
  if (statement_.get() == nullptr) {
    if (!only_describes) return StatementOutcome{};
    return refused_statement("the SQL text has no statement to describe", SQLITE_MISUSE);
  }
  if (only_describes) return StatementOutcome{.description = description_of(statement_)};
  if (!setting_.empty() && text_.sql.size() > kSettingBytesMax)
    return refused_statement("a PRAGMA that changes a setting is limited to 1024 bytes",
                             SQLITE_TOOBIG);
  if (auto error = bind()) return refused_statement(std::move(*error), SQLITE_RANGE);
  return std::nullopt;
}

std::optional<std::string> SingleStatement::bind() {
  sqlite3_stmt* const statement = statement_.get();
  const int count = sqlite3_bind_parameter_count(statement);
  std::vector<const wire::Value*> values(static_cast<std::size_t>(count));
  std::size_t positional = 0;
  for (const wire::Parameter& parameter : text_.parameters) {
    if (!parameter.name.empty()) continue;
    if (positional < values.size()) values[positional] = &parameter.value;
    ++positional;
  }
  if (positional > values.size())
    return "the statement has " + std::to_string(count) + " parameters, but " +
           std::to_string(positional) + " arguments were given";
  for (const wire::Parameter& parameter : text_.parameters) {
    if (parameter.name.empty()) continue;
    const std::vector<int> positions = positions_of(statement, parameter.name);
    if (positions.empty()) return "the statement has no parameter " + std::string(parameter.name);
    for (const int position : positions)
      values[static_cast<std::size_t>(position - 1)] = &parameter.value;
  }
  for (int position = 1; position <= count; ++position) {
    const wire::Value* const value = values[static_cast<std::size_t>(position - 1)];
    if (value == nullptr && statement_.is_explain()) continue;  // As in libSQL; it stays NULL.
    if (value == nullptr) {
      const char* const name = sqlite3_bind_parameter_name(statement, position);
      return "no argument was given for parameter " +
             (name == nullptr ? std::to_string(position) : std::string(name));
    }
    if (const int code = bind_value(statement, position, *value); code != SQLITE_OK)
      return error_text(connection_, code);
  }
  return std::nullopt;
}

void SingleStatement::note_setting(StreamState& state) {
  if (setting_.empty()) return;
  if (is_quoting_setting(setting_)) {
    const bool is_on = is_switched_on(setting_value_);
    connection_.settings().change_quoting(setting_, is_on);
    state.pragmas.insert_or_assign(setting_, is_on ? "1" : "0");
  } else if (setting_ != "foreign_keys") {
    // A reader ignores the settings that only affect writes, so it has only the client's text.
    const bool has_acted = connection_.role() != Role::reader ||
                           rule_of_pragma(setting_, true) == PragmaRule::for_request;
    state.pragmas.insert_or_assign(
        setting_, has_acted ? connection_.settings().read(setting_).value_or(setting_value_)
                            : setting_value_);
    if (!defers_foreign_keys(state)) state.pragmas.erase(kDeferForeignKeys);
  } else if (!connection_.in_transaction()) {  // SQLite ignores it inside a transaction.
    int is_on = 0;
    CHECK(sqlite3_db_config(connection_.handle(), SQLITE_DBCONFIG_ENABLE_FKEY, -1, &is_on) ==
          SQLITE_OK);
    state.foreign_keys = is_on != 0;
  }
}

void SingleStatement::note_end_of_deferral(StreamState& state) {
  if (connection_.in_transaction() || !state.pragmas.contains(kDeferForeignKeys)) return;
  if (connection_.settings().read(kDeferForeignKeys) == "0") state.pragmas.erase(kDeferForeignKeys);
}

std::uint64_t digest_of(const StatementResult& result) {
  RunningHash hash;
  if (const auto* error = std::get_if<SqlError>(&result.outcome)) hash.add(error->text);
  if (std::holds_alternative<Rows>(result.outcome)) add_to(hash, result);
  return hash.value();
}

bool matches_read(const StatementResult& result, std::uint64_t digest) {
  if (digest_of(result) == digest) return true;
  const auto* const rows = std::get_if<Rows>(&result.outcome);
  if (rows == nullptr) return false;
  RowsHash streamed;
  streamed.add(*rows);
  return streamed.value() == digest;
}

}  // namespace lockstep::sql
