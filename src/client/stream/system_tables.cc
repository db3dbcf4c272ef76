#include "client/stream/system_tables.h"

#include <set>
#include <string_view>
#include <utility>

#include "base/text/sql_tokens.h"

namespace lockstep::client {

std::string without_system_tables(const std::string& sql) {
  std::string_view rest = sql;
  if (!is_one_of(next_token(rest), {"select"})) return sql;
  std::set<std::string> catalogs;
  std::string previous;
  for (auto token = next_token(rest); !token.empty(); token = next_token(rest)) {
    std::string name = bare_name(token);
    // A common table expression has no hidden columns, no arguments and no schema.
    const bool is_catalog =
        is_one_of(name, {"sqlite_master", "sqlite_schema", "pragma_table_list"});
    if (is_one_of(name, {"rowid", "_rowid_", "oid", "arg"}) || name.contains("lockstep") ||
        (token == "(" && catalogs.contains(previous)) || (is_catalog && previous == "."))
      return sql;
    if (is_catalog) catalogs.insert(name);
    previous = std::move(name);
  }
  std::string with;
  for (const std::string& name : catalogs)
    with += (with.empty() ? "WITH " : ", ") + name + " AS (SELECT * FROM main." + name +
            " WHERE name NOT GLOB 'sqlite_lockstep_*') ";
  return with + sql;
}

}  // namespace lockstep::client
