#include "shell/sql/temp_names.h"

#include <algorithm>
#include <optional>

#include "base/text/sql_tokens.h"
#include "shell/util/statement_text.h"

namespace lockstep::shell {
namespace {

// A trigger can share its name with a table, and so can an index or a view of another schema.
struct SchemaObject {
  std::string kind;  // It is "table", "view", "trigger" or "index".
  std::string name;  // It is "" if the object has a schema other than temp.
  friend auto operator<=>(const SchemaObject&, const SchemaObject&) = default;
};

// Returns the object of a CREATE, DROP or ALTER.
SchemaObject object_of(const std::string& sql) {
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
  if (at >= tokens.size() || is(at + 1, ".")) return {};
  return {bare_name(*kind), bare_name(tokens[at])};
}

// Returns nullopt unless the statement is an ALTER TABLE ... RENAME TO.
std::optional<std::string> new_table_name(std::string_view sql) {
  SqlTokens tokens(sql);
  if (!is_keyword(tokens.next(), "alter")) return std::nullopt;
  for (auto token = tokens.next(); !token.empty(); token = tokens.next()) {
    if (!is_keyword(token, "rename") || !is_keyword(tokens.peek(), "to")) continue;
    tokens.next();
    return bare_name(tokens.next());
  }
  return std::nullopt;
}

}  // namespace

std::set<std::string> lasting_temp_names(std::span<const client::Statement> statements) {
  std::set<SchemaObject> created;
  std::set<SchemaObject> lasting;
  const auto add = [&](const SchemaObject& object) {
    created.insert(object);
    lasting.insert(object);
  };
  for (const client::Statement& each : statements) {
    if (each.kind == client::Statement::Kind::rollback_to) {
      lasting = created;  // It may undo a DROP.
    } else if (each.creates_objects) {
      add(object_of(each.sql));
    } else if (each.drops_objects) {
      if (const SchemaObject object = object_of(each.sql); !object.name.empty())
        lasting.erase(object);
    } else if (const auto name = new_table_name(each.sql)) {
      const SchemaObject object = object_of(each.sql);
      if (!object.name.empty() && lasting.erase(object) != 0) add({object.kind, *name});
    }
  }
  std::set<std::string> names;
  for (const SchemaObject& object : lasting) names.insert(object.name);
  return names;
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
    const std::string name = object_of(each.sql).name;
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
