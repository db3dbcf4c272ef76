#include "shell/util/kind.h"

#include <algorithm>
#include <initializer_list>
#include <vector>

#include "base/text/internal_tables.h"
#include "base/text/sql_tokens.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

// WITH a AS (...), b AS (...) SELECT: what follows the definitions decides.
Kind kind_of_with(std::string_view sql) {
  int depth = 0;
  for (std::string_view token = next_token(sql); !token.empty(); token = next_token(sql)) {
    if (token == "(") ++depth;
    if (token == ")") --depth;
    if (depth > 0) continue;
    if (is_one_of(token, {"select", "values"})) return Kind::read;
    if (is_one_of(token, {"insert", "update", "delete", "replace"})) return Kind::other;
  }
  return Kind::other;
}

Kind kind_of_pragma(std::vector<std::string_view> tokens) {
  // PRAGMA main.foreign_keys = ON
  if (tokens.size() > 3 && tokens[2] == ".") tokens.erase(tokens.begin() + 1, tokens.begin() + 3);
  if (tokens.size() < 4 || !same_word(tokens[1], "foreign_keys")) return Kind::other;
  const bool call = tokens[2] == "(" && tokens.size() == 5 && tokens[4] == ")";
  if (!call && (tokens[2] != "=" || tokens.size() != 4)) return Kind::other;
  if (is_one_of(tokens[3], {"on", "yes", "true", "1"})) return Kind::foreign_keys_on;
  if (is_one_of(tokens[3], {"off", "no", "false", "0"})) return Kind::foreign_keys_off;
  return Kind::other;
}

}  // namespace

std::vector<std::string_view> first_tokens(std::string_view sql) {
  std::vector<std::string_view> tokens;
  while (tokens.size() < InternalTables::kTokens) {
    const std::string_view token = next_token(sql);
    if (token.empty()) break;
    tokens.push_back(token);
  }
  return tokens;
}

Kind kind_of(std::string_view sql) {
  const std::vector<std::string_view> tokens = first_tokens(sql);
  if (tokens.empty()) return Kind::other;
  const std::string_view first = tokens.front();
  if (is_one_of(first, {"select", "values", "explain"})) return Kind::read;
  if (same_word(first, "with")) return kind_of_with(sql);
  if (same_word(first, "pragma")) return kind_of_pragma(tokens);
  if (same_word(first, "savepoint") && tokens.size() > 1) return Kind::savepoint;
  if (same_word(first, "release") && tokens.size() > 1) return Kind::release;
  const auto is_to = [](std::string_view token) { return same_word(token, "to"); };
  if (same_word(first, "rollback") && std::ranges::any_of(tokens, is_to)) return Kind::rollback_to;
  // A transaction may have a name, which means nothing.
  const bool is_named = tokens.size() > 2 && same_word(tokens[tokens.size() - 2], "transaction");
  // What follows wrongly is the server's to refuse.
  const auto only = [&](std::initializer_list<std::string_view> words) {
    return std::all_of(tokens.begin() + 1, tokens.end() - (is_named ? 1 : 0),
                       [&](auto each) { return is_one_of(each, words); });
  };
  if (same_word(first, "begin") && only({"deferred", "immediate", "exclusive", "transaction"}))
    return Kind::begin;
  if (is_one_of(first, {"commit", "end"}) && only({"transaction"})) return Kind::commit;
  if (same_word(first, "rollback") && only({"transaction"})) return Kind::rollback;
  return Kind::other;
}

bool fills_internal_table(std::string_view sql) {
  if (!same_word(next_token(sql), "insert") || !same_word(next_token(sql), "into")) return false;
  std::string_view table = next_token(sql);
  if (table.size() > 2 && (table.front() == '"' || table.front() == '\''))
    table = table.substr(1, table.size() - 2);
  return is_one_of(table, {"sqlite_schema", "sqlite_master", "sqlite_stat1", "sqlite_stat4"});
}

bool is_pragma(std::string_view sql) {
  return same_word(next_token(sql), "pragma");
}

bool has_returning(std::string_view sql) {
  for (auto token = next_token(sql); !token.empty(); token = next_token(sql))
    if (same_word(token, "returning")) return true;
  return false;
}

bool creates_temp_object(std::string_view sql) {
  return same_word(next_token(sql), "create") && is_one_of(next_token(sql), {"temp", "temporary"});
}

std::string terminable(const std::string& sql) {
  // A line feed is added only where it is needed, because the schema would keep it.
  return sql.find("--", sql.rfind('\n') + 1) == std::string::npos ? sql : sql + '\n';
}

std::string foreign_keys_pragma(bool on) {
  return on ? "PRAGMA foreign_keys=ON" : "PRAGMA foreign_keys=OFF";
}

std::string savepoint_of(std::string_view sql) {
  std::string_view last;
  for (auto token = next_token(sql); !token.empty() && token != ";"; token = next_token(sql))
    last = token;
  std::string name;
  for (const char c : last)
    if (!std::string_view("\"'`[]").contains(c))
      name += c >= 'A' && c <= 'Z' ? static_cast<char>(c | 32) : c;
  return name;
}

}  // namespace lockstep::shell
