#include "drop_guard.h"

#include <array>
#include <string_view>
#include <utility>

#include "base/text/sql_tokens.h"

namespace lockstep::library {
namespace {

// The first row is that of the table which an unqualified name means.
constexpr char kTableSchemaQuery[] =
    "SELECT 'temp' FROM sqlite_temp_master WHERE ?2 = '' AND type = 'table' AND "
    "name = ?1 COLLATE NOCASE UNION ALL "
    "SELECT 'main' FROM main.sqlite_master WHERE type = 'table' AND name = ?1 COLLATE NOCASE";

// Takes the next token off `sql` only if it is one of `words`.
bool take_keyword(std::string_view& sql, std::initializer_list<std::string_view> words) {
  std::string_view rest = sql;
  if (!is_one_of(next_token(rest), words)) return false;
  sql = rest;
  return true;
}

TableName take_table_name(std::string_view& sql) {
  std::string first = bare_name(next_token(sql));
  if (!take_keyword(sql, {"."})) return {"", std::move(first)};
  return {std::move(first), bare_name(next_token(sql))};
}

struct TableCopy {
  std::string source;
  TableName target;
};

// Returns nothing unless the statement inserts the rows of one table into another.
std::optional<TableCopy> table_copy(const client::Statement& statement) {
  std::string_view sql = statement.sql;
  TableName target;
  sql = skip_to_statement(sql);
  if (take_keyword(sql, {"create"})) {
    take_keyword(sql, {"temp", "temporary"});
    if (!take_keyword(sql, {"table"})) return {};
    for (const std::string_view word : {"if", "not", "exists"}) take_keyword(sql, {word});
    target = take_table_name(sql);
  } else if (!statement.changes_rows || take_keyword(sql, {"update", "delete"})) {
    return {};
  }
  bool selects = false;
  int depth = 0;
  for (auto token = next_token(sql); !token.empty(); token = next_token(sql)) {
    depth += static_cast<int>(token == "(") - static_cast<int>(token == ")");
    if (depth != 0) continue;
    if (is_one_of(token, {"values", "update", "delete"})) break;
    if (is_one_of(token, {"into"})) target = take_table_name(sql);
    selects = selects || is_one_of(token, {"select"});
    if (!selects || !is_one_of(token, {"from"})) continue;
    std::string source = take_table_name(sql).table;
    if (source == target.table) break;
    return TableCopy{std::move(source), std::move(target)};
  }
  return {};
}

std::string quoted_name(std::string_view name) {
  std::string quoted = "\"";
  for (const char c : name) quoted.append(c == '"' ? 2 : 1, c);
  return quoted + '"';
}

client::Statement first_row_query(const TableName& name) {
  const std::string schema = name.schema.empty() ? "" : quoted_name(name.schema) + ".";
  return client::Statement("SELECT 1 FROM " + schema + quoted_name(name.table) + " LIMIT 1");
}

}  // namespace

std::optional<TableName> dropped_table(const client::Statement& statement) {
  if (statement.kind != client::Statement::Kind::write || statement.changes_rows)
    return std::nullopt;
  std::string_view sql = statement.sql;
  sql = skip_to_statement(sql);
  if (!take_keyword(sql, {"drop"}) || !take_keyword(sql, {"table"})) return std::nullopt;
  if (take_keyword(sql, {"if"})) take_keyword(sql, {"exists"});
  return take_table_name(sql);
}

void DropGuard::before(const client::Statement& statement, bool in_transaction) {
  const bool has_ended = has_copied_in_transaction_ && !in_transaction;
  if (!has_ended && statement.kind != client::Statement::Kind::rollback_to) return;
  copied_.clear();
  has_copied_in_transaction_ = false;
}

void DropGuard::after(const client::Statement& statement, bool in_transaction) {
  if (statement.kind != client::Statement::Kind::write) return;
  if (std::optional<TableCopy> copy = table_copy(statement)) {
    copied_.insert_or_assign(std::move(copy->source), std::move(copy->target));
    has_copied_in_transaction_ = in_transaction;
  } else if (const auto dropped = dropped_table(statement)) {
    copied_.erase(dropped->table);
  } else if (statement.changes_rows && !in_transaction) {
    copied_.clear();
  }
}

std::expected<bool, Verdict> DropGuard::loses_rows(const TableName& name, const Send& send) const {
  if (!name.schema.empty() && name.schema != "main") return false;
  if (const auto copy = copied_.find(name.table); copy != copied_.end()) {
    // SQLITE_ERROR means that the target is gone, so there is no copy.
    const Response rows = send(first_row_query(copy->second));
    if (!rows.verdict.is_ok() && rows.verdict.code != SQLITE_ERROR)
      return std::unexpected(rows.verdict);
    if (rows.verdict.is_ok() && rows.result.rows.width() != 0) return false;
  }
  using Type = client::Value::Type;
  Response found = send(client::Statement(
      kTableSchemaQuery,
      std::array{client::Value{Type::text, name.table}, client::Value{Type::text, name.schema}}));
  if (!found.verdict.is_ok()) return std::unexpected(found.verdict);
  client::Row row;
  const Result<bool> exists = found.result.rows.next(row);
  if (!exists) return std::unexpected(Verdict{SQLITE_ERROR, exists.error().text});
  if (!*exists || row.front().bytes == "temp") return false;
  const Response rows = send(first_row_query({"main", name.table}));
  if (!rows.verdict.is_ok()) return std::unexpected(rows.verdict);
  return rows.result.rows.width() != 0;
}

}  // namespace lockstep::library
