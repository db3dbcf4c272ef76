#include "shell/sql/temp_names.h"

#include <algorithm>

#include "base/text/sql_tokens.h"
#include "shell/util/kind.h"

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

}  // namespace lockstep::shell
