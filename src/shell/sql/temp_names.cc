#include "shell/sql/temp_names.h"

#include <algorithm>

#include "base/text/sql_tokens.h"
#include "shell/util/statement_text.h"

namespace lockstep::shell {
namespace {

// Returns the name in a CREATE or DROP, or "" if it has a schema other than temp.
std::string object_name(const std::string& sql) {
  const auto tokens = first_tokens(sql);
  const auto is = [&](std::size_t at, std::string_view word) {
    return at < tokens.size() && bare_name(tokens[at]) == word;
  };
  const auto kind = std::ranges::find_if(tokens, [](std::string_view token) {
    return is_one_of(token, {"table", "view", "trigger", "index"});
  });
  auto at = static_cast<std::size_t>(kind - tokens.begin()) + 1;
  if (is(at, "if")) at += is(at + 1, "not") ? 3U : 2U;
  if (is(at, "temp") && is(at + 1, ".")) at += 2;
  return at < tokens.size() && !is(at + 1, ".") ? bare_name(tokens[at]) : "";
}

}  // namespace

std::set<std::string> lasting_temp_names(std::span<const client::Statement> statements) {
  std::set<std::string> created;
  std::set<std::string> lasting;
  for (const client::Statement& each : statements) {
    if (each.kind == client::Statement::Kind::rollback_to)
      lasting = created;  // It may undo a DROP.
    if (!each.creates_objects && !each.drops_objects) continue;
    const std::string name = object_name(each.sql);
    if (each.creates_objects) {
      created.insert(name);
      lasting.insert(name);
    } else if (!name.empty()) {
      lasting.erase(name);
    }
  }
  return lasting;
}

bool TempObjects::may_be_used_by(std::span<const client::Statement> statements) const {
  return !names.empty() && std::ranges::any_of(statements, [this](const client::Statement& each) {
    if (has_more_than_tables && each.kind != client::Statement::Kind::read) return true;
    if (is_one_of(each.pragma, {"database_list", "table_list", "integrity_check", "quick_check"}))
      return true;
    std::string_view sql = each.sql;
    for (auto token = next_token(sql); !token.empty(); token = next_token(sql)) {
      const std::string name = bare_name(token);
      if (names.contains(name) || name.starts_with("sqlite_temp_") || name.starts_with("pragma_"))
        return true;
      // A column may be called temp.
      if (std::string_view rest = sql; name == "temp" && next_token(rest) == ".") return true;
    }
    return false;
  });
}

std::set<std::string> TempObjects::found_by(std::span<const client::Statement> statements) const {
  std::set<std::string> found;
  std::set<std::string> renewed;
  for (const client::Statement& each : statements) {
    if (!each.creates_objects && !each.drops_objects) continue;
    const std::string name = object_name(each.sql);
    if (each.drops_objects) renewed.insert(name);
    const auto tokens = first_tokens(each.sql);
    const auto is_if = [](auto word, auto next) {
      return is_keyword(word, "table") && is_keyword(next, "if");
    };
    if (names.contains(name) && !renewed.contains(name) &&
        std::ranges::adjacent_find(tokens, is_if) != tokens.end())
      found.insert(name);
  }
  return found;
}

}  // namespace lockstep::shell
