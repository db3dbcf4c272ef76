#include "options.h"

#include <algorithm>
#include <array>
#include <exception>
#include <set>

#include "base/text/sql_tokens.h"
#include "handles.h"
#include "process.h"
#include "sql_text.h"

namespace lockstep::library {
namespace {

constexpr auto kParserLimitErrors = std::to_array<std::string_view>(
    {"Expression tree is too large", "too many terms in compound SELECT",
     "too many arguments on function", "Recursion limit"});

bool starts_with_one_of(std::string_view sql, std::initializer_list<std::string_view> words) {
  return is_one_of(first_word(sql), words);
}

// SQLite checks these limits while it parses, before it looks for a table. So the empty in-memory
// database gives the same error as the real one would. A PRAGMA would take effect there.
Verdict check_parser_limits(sqlite3* db, std::string_view sql) {
  const std::string text = with_explain_mode(sql, 0);
  if (starts_with_one_of(text, {"pragma"})) return {};
  sqlite3_stmt* statement = nullptr;
  if (shim_prepare_local(db, text.c_str(), &statement) == SQLITE_OK) {
    local_sqlite3_finalize(statement);
    return {};
  }
  const std::string_view message = sqlite3_errmsg(db);
  if (std::ranges::none_of(kParserLimitErrors,
                           [&](std::string_view start) { return message.starts_with(start); }))
    return {};
  return {SQLITE_ERROR, std::string(message)};
}

Verdict check_attach(sqlite3* db) {
  if (local_sqlite3_limit(db, SQLITE_LIMIT_ATTACHED, -1) == 0)
    return {SQLITE_ERROR, "too many attached databases - max 0"};
#ifdef SQLITE_DBCONFIG_ENABLE_ATTACH_WRITE
  if (!is_option_on(db, SQLITE_DBCONFIG_ENABLE_ATTACH_WRITE))
    return cluster_error(
        "a Lockstep cluster cannot attach a database for reading only. Turn "
        "SQLITE_DBCONFIG_ENABLE_ATTACH_WRITE on again");
#endif
  return {};
}

}  // namespace

bool is_option_on(sqlite3* db, int option) {
  int is_on = 0;
  local_sqlite3_db_config(db, option, -1, &is_on);
  return is_on != 0;
}

Verdict check_text(sqlite3* db, std::string_view sql, bool has_parser_limit) {
#ifdef SQLITE_DBCONFIG_ENABLE_COMMENTS
  if (!is_option_on(db, SQLITE_DBCONFIG_ENABLE_COMMENTS) && has_comment(sql))
    return {
        SQLITE_ERROR,
        "unrecognized token: the SQL has a comment, and SQLITE_DBCONFIG_ENABLE_COMMENTS is off"};
#endif
  return has_parser_limit ? check_parser_limits(db, sql) : Verdict{};
}

Verdict check_options(sqlite3* db, const client::Statement& statement) {
  if (!is_option_on(db, SQLITE_DBCONFIG_ENABLE_TRIGGER) ||
      !is_option_on(db, SQLITE_DBCONFIG_ENABLE_VIEW))
    return cluster_error(
        "a Lockstep cluster cannot disable triggers or views for a connection. Enable them "
        "again, and drop those that must not run");
  if (is_option_on(db, SQLITE_DBCONFIG_RESET_DATABASE))
    return cluster_error(
        "SQLITE_DBCONFIG_RESET_DATABASE does not empty a Lockstep cluster. Turn it off, and "
        "drop the tables");
  return starts_with_one_of(statement.sql, {"attach"}) ? check_attach(db) : Verdict{};
}

// The compiled program also shows the tables behind views and triggers.
Verdict refuse_virtual_tables(sqlite3* db, std::string_view sql) {
  if (!starts_with_one_of(with_explain_mode(sql, 0), {"select", "values", "with", "insert",
                                                      "replace", "update", "delete", "create"}))
    return {};
  const std::string explain = with_explain_mode(sql, 1);
  const auto is_virtual = [](void*, int count, char** values, char**) {
    const std::string_view opcode = count > 1 && values[1] != nullptr ? values[1] : "";
    return opcode == "VOpen" || opcode == "VUpdate" ? 1 : 0;
  };
  const int code = sqlite3_exec(db, explain.c_str(), is_virtual, nullptr, nullptr);
  if (code == SQLITE_OK) return {};
  if (sqlite3_extended_errcode(db) != SQLITE_ABORT)
    return {sqlite3_extended_errcode(db), sqlite3_errmsg(db)};
  return {SQLITE_ERROR,
          "no such table: the statement uses a virtual table, which SQLITE_PREPARE_NO_VTAB hides"};
}

void warn_once(std::string_view text) noexcept try {
  static auto& written = *new std::set<std::string>;
  auto lock = lock_process();
  const auto [line, is_new] = written.emplace(text);
  lock.unlock();
  if (is_new) warn(*line);
} catch (const std::exception&) {
  // Without memory, the next call tries again.
}

}  // namespace lockstep::library
