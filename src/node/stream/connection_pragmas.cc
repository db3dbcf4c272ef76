#include "node/stream/connection_pragmas.h"

#include <algorithm>
#include <array>

#include "base/text/sql_tokens.h"
#include "sql/sandbox/pragma_policy.h"
#include "sql/util/sql_text.h"

namespace lockstep::node {

bool reads_connection_pragma(std::string_view sql) {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"analysis_limit", "cache_size", "cache_spill", "data_version", "database_list",
       "defer_foreign_keys", "query_only", "synchronous"});
  if (!sql::begins_with_word(sql, "pragma")) return false;
  SqlTokens tokens(sql);
  while (tokens.next() == ";") continue;
  std::string_view name = tokens.next();
  if (SqlTokens rest = tokens; rest.next() == ".") {
    name = rest.next();
    tokens = rest;
  }
  const auto matches = [name](std::string_view each) { return is_named(name, each); };
  // These have no effect, even with a value.
  if (matches("wal_checkpoint") || std::ranges::any_of(sql::kPragmasThatReport, matches))
    return true;
  return sql::is_blank(sql.substr(tokens.end())) && std::ranges::any_of(kNames, matches);
}

}  // namespace lockstep::node
