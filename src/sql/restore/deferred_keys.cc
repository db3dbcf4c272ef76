#include "sql/restore/deferred_keys.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "sql/util/literals.h"

namespace lockstep::sql {

void DeferredKeys::add(const ScriptStatement& statement) {
  const auto is_among = [&](std::size_t at, std::initializer_list<std::string_view> words) {
    return std::ranges::any_of(words, [&](auto word) { return statement.has(at, word); });
  };
  if (statement.has(0, "pragma") && statement.has(1, "defer_foreign_keys")) {
    if (std::exchange(is_first_, false))
      needs_transaction_ = is_among(3, {"true", "on", "yes", "1"});
    // Turning it off would make SQLite forget the violations that it has deferred.
    else if (!is_export_)
      needs_transaction_ = false;
    return;
  }
  if (!statement.has(0, "pragma") || statement.has(1, "foreign_keys")) is_first_ = false;
  if (is_among(0, {"begin", "savepoint", "vacuum", "attach"}) || statement.has(1, "foreign_keys"))
    needs_transaction_ = false;
  if (!needs_transaction_ || !is_export_) return;
  if (statement.has(0, "create") && statement.has(1, "table"))
    tables_.push_back(name_created_by(statement));
  const auto is_filled = [&](const std::string& table) { return statement.inserts_into(table); };
  is_export_ = is_among(0, {"create", "pragma", "analyze"}) ||
               is_among(2, {"sqlite_sequence", "sqlite_stat1", "sqlite_stat4"}) ||
               std::ranges::any_of(tables_ | std::views::reverse, is_filled);
}

std::string DeferredKeys::prologue() const {
  if (!needs_transaction_) return "";
  return is_export_ ? "PRAGMA foreign_keys=OFF; BEGIN" : "BEGIN";
}

std::string DeferredKeys::epilogue() const {
  if (!needs_transaction_) return "";
  if (!is_export_) return "COMMIT";
  std::string sql =
      "CREATE TEMP TABLE lockstep_orphans(x CONSTRAINT \"a row violates a FOREIGN KEY\" CHECK(0));";
  for (const std::string& table : tables_) {
    if (table.starts_with("sqlite_")) continue;
    sql += "INSERT INTO temp.lockstep_orphans SELECT 1 FROM pragma_foreign_key_check(";
    append_literal(sql, std::string_view(table));
    sql += ");";
  }
  return sql + "COMMIT";
}

}  // namespace lockstep::sql
