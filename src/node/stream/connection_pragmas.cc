#include "node/stream/connection_pragmas.h"

#include <algorithm>
#include <array>

#include "sql/util/sql_text.h"
#include "sql/util/tokens.h"

namespace lockstep::node {

bool reads_connection_pragma(std::string_view sql) {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"analysis_limit", "busy_timeout", "cache_size", "cache_spill", "data_version",
       "database_list", "journal_mode", "journal_size_limit", "locking_mode", "max_page_count",
       "mmap_size", "query_only", "synchronous", "wal_autocheckpoint"});
  if (!sql::begins_with_word(sql, "pragma")) return false;
  sql::Tokens tokens(sql);
  while (tokens.next() == ";") continue;
  std::string_view name = tokens.next();
  if (sql::Tokens rest = tokens; rest.next() == ".") {
    name = rest.next();
    tokens = rest;
  }
  return sql::is_blank(sql.substr(tokens.end())) &&
         std::ranges::any_of(kNames, [&](auto each) { return sql::is_named(name, each); });
}

}  // namespace lockstep::node
