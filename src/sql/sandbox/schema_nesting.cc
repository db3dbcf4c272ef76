#include "sql/sandbox/schema_nesting.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <string_view>

#include "sql/util/nesting.h"

namespace lockstep::sql {
namespace {

std::string first_too_deep_object(sqlite3* db) {
  std::string problem;
  sqlite3_stmt* rows = nullptr;
  int code = sqlite3_prepare_v2(db, "SELECT sql, name FROM sqlite_master", -1, &rows, nullptr);
  const auto text_of = [&rows](int column) {
    const auto* const text = reinterpret_cast<const char*>(sqlite3_column_text(rows, column));
    return std::string_view(text == nullptr ? "" : text);
  };
  while (problem.empty() && (code == SQLITE_OK || code == SQLITE_ROW)) {
    code = sqlite3_step(rows);
    if (code == SQLITE_ROW && find_too_deep(text_of(0), kExecutedNesting))
      problem = fmt::format("the definition of {} is nested too deeply", text_of(1));
  }
  if (code == SQLITE_NOMEM || code == SQLITE_INTERRUPT) problem = sqlite3_errstr(code);
  sqlite3_finalize(rows);
  return problem;
}

}  // namespace

std::string too_deep_schema(sqlite3* db) {
  // Any statement makes SQLite parse the whole schema. With this limit it gives up on each
  // definition after a few tokens, and with a writable schema it ignores those errors.
  constexpr int kOwnStatementBytes = 100;
  const int length = sqlite3_limit(db, SQLITE_LIMIT_SQL_LENGTH, kOwnStatementBytes);
  sqlite3_db_config(db, SQLITE_DBCONFIG_WRITABLE_SCHEMA, 1, nullptr);
  std::string problem = first_too_deep_object(db);
  // The incomplete schema must not stay in memory.
  const int reset = sqlite3_exec(db, "PRAGMA writable_schema=RESET", nullptr, nullptr, nullptr);
  if (reset != SQLITE_OK && problem.empty()) problem = sqlite3_errstr(reset);
  sqlite3_db_config(db, SQLITE_DBCONFIG_WRITABLE_SCHEMA, 0, nullptr);
  sqlite3_limit(db, SQLITE_LIMIT_SQL_LENGTH, length);
  return problem;
}

}  // namespace lockstep::sql
