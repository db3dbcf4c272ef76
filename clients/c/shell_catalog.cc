#include "shell_catalog.h"

#include <algorithm>
#include <array>
#include <memory>
#include <string>

#include "base/text/sql_tokens.h"
#include "handles.h"

namespace lockstep::library {
namespace {

// These are the starts of .schema, .fullschema and the completion, in the versions of the shell
// that need help with them.
constexpr auto kCatalogQueryStarts = std::to_array<std::string_view>({
    "SELECT sql FROM(SELECT shell_",
    "SELECT shell_format_schema(sql,",
    "SELECT DISTINCT candidate COLLATE nocase  FROM completion(",
});

// Appends a subquery that has the rows of `query`, with the columns of a catalog table.
int append_rows(sqlite3* db, const std::string& query, sqlite3_str* text) {
  sqlite3_str_appendall(text,
                        "(SELECT column1 AS rowid, column2 AS type, column3 AS name, column4 AS "
                        "tbl_name, column5 AS sql FROM (VALUES (NULL, NULL, NULL, NULL, NULL)");
  const auto append = [](void* out, int count, char** values, char**) {
    if (count != 5) return 1;
    sqlite3_str_appendf(static_cast<sqlite3_str*>(out), ",(0 + %Q, %Q, %Q, %Q, %Q)", values[0],
                        values[1], values[2], values[3], values[4]);
    return 0;
  };
  const int code = sqlite3_exec(db, query.c_str(), append, text, nullptr);
  sqlite3_str_appendall(text, ") WHERE column1 NOT NULL)");
  return code;
}

// Returns the query for the rows of `table`, whose last token is `name`, or "" for another token.
std::string catalog_rows_query(std::string_view name, std::string_view table) {
  // The list has a module pragma_* only if the server's connection happens to have used it.
  if (name == "pragma_module_list")
    return "SELECT 0, '', name, '', '' FROM pragma_module_list WHERE name NOT GLOB 'pragma_*'";
  if (name != "sqlite_schema" && name != "sqlite_temp_schema") return "";
  return "SELECT rowid, type, name, tbl_name, sql FROM " + std::string(table) +
         " WHERE tbl_name NOT GLOB 'sqlite_lockstep_*'";
}

}  // namespace

bool is_catalog_query(std::string_view sql) {
  return std::ranges::any_of(kCatalogQueryStarts,
                             [&](std::string_view start) { return sql.starts_with(start); });
}

int prepare_catalog_query(sqlite3* db, std::string_view sql, sqlite3_stmt*& handle) {
  const auto discard = [](sqlite3_str* unused) { sqlite3_free(sqlite3_str_finish(unused)); };
  const std::unique_ptr<sqlite3_str, decltype(discard)> text(sqlite3_str_new(nullptr));
  const char* copied = sql.data();
  const auto copy_until = [&](const char* end) {
    sqlite3_str_append(text.get(), copied, static_cast<int>(end - copied));
  };
  const char* table = sql.data();  // It follows the last FROM.
  for (auto token = next_token(sql); !token.empty(); token = next_token(sql)) {
    if (token == "FROM") table = sql.data();
    const std::string query = catalog_rows_query(token, {table, sql.data()});
    if (query.empty()) continue;
    copy_until(table);
    if (const int code = append_rows(db, query, text.get()); code != SQLITE_OK) return code;
    copied = table = sql.data();
  }
  copy_until(sql.data());
  if (const int code = sqlite3_str_errcode(text.get()); code != SQLITE_OK)
    return shim_report(db, code, nullptr);
  return shim_prepare_local(db, sqlite3_str_value(text.get()), &handle);
}

}  // namespace lockstep::library
