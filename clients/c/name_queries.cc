#include "name_queries.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace lockstep::library {
namespace {

// The simulator's reports know the three queries by their start. The parameter is listed().
constexpr char kServerNames[] =
    "SELECT kind, name FROM (SELECT 'function' AS kind, lower(name) AS name FROM "
    "pragma_function_list UNION SELECT 'collation', lower(name) FROM pragma_collation_list UNION "
    "SELECT 'module', lower(name) FROM pragma_module_list) "
    "WHERE instr(?, ' ' || kind || ':' || name || ' ')";
// `words` is the SQL in lower case, and `packed` also lacks its spaces and closing quotes. A
// table's name is followed by a parenthesis like a function's. So `packed` starts at the first
// parenthesis of a table or an index, and has a # before the table that a foreign key names.
constexpr char kSchemaObjects[] =
    "SELECT type || ' ' || name, sql FROM (SELECT *, lower(sql) || ' ' AS words, "
    "replace(replace(replace(replace(replace(replace(lower(CASE WHEN type IN ('table', 'index') "
    "THEN substr(sql, instr(sql, '(')) ELSE sql END), ' ', ''), '\"', ''), '''', ''), '`', ''), "
    "']', ''), 'references', 'references#') AS packed FROM main.sqlite_master WHERE sql IS NOT "
    "NULL) WHERE ";
constexpr char kIfVersionDiffers[] =
    "SELECT 1 FROM pragma_schema_version WHERE CASE CAST(schema_version AS TEXT) WHEN ? THEN 0 "
    "ELSE ";
// In `packed`, a function's name is followed by a parenthesis, a comment or other white space.
constexpr char kAfterFunction[] = "[^a-z0-9_,)]*";

client::Value text_value(std::string text) {
  return {client::Value::Type::text, std::move(text)};
}

client::Value listed(const Names& names) {
  std::string list = " ";
  for (const Name& name : names) list += name.kind + ':' + name.text + ' ';
  return text_value(std::move(list));
}

// The modifier is a quoted token in the arguments of a date function, and so is no column's
// default.
std::string may_use_local_time() {
  std::string modifiers = "0";
  for (const std::string word : {"localtime", "utc"}) {
    modifiers += " OR instr(words, '" + word + "') AND replace(words, 'default ''" + word;
    modifiers += "''', ' ') GLOB '*[''\"`[]" + word + "[]''\"`]*'";
  }
  std::string functions = "0";
  for (const std::string ending : {"date", "time", "julianday", "unixepoch"})
    functions += " OR packed GLOB '*" + ending + kAfterFunction + '\'';
  return '(' + modifiers + ") AND (" + functions + ')';
}

// Returns a condition that holds at least where names_used() finds the name. It uses GLOB, because
// the server's REGEXP refuses a text that is not UTF-8.
std::string may_use(const Name& name) {
  const std::string& text = name.text;
  if (name == local_time_name()) return may_use_local_time();
  if (name.kind == "collation" && text == "binary") return "1";
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_';
  };
  if (!std::ranges::all_of(text, is_plain)) {
    // The schema may double a quote in the name.
    std::string pattern = text;
    std::ranges::replace_if(
        pattern, [](char c) { return std::string_view("'\"`[]").contains(c); }, '*');
    return "words GLOB '*" + pattern + "*'";
  }
  const std::string has_word =
      "instr(words, '" + text + "') AND words GLOB '*[^a-z0-9_]" + text + "[^a-z0-9_]*'";
  if (name.kind == "collation") return has_word + " AND instr(words, 'collate')";
  if (name.kind != "function" || is_function_keyword(text) || text.contains("references"))
    return has_word;
  return has_word + " AND packed GLOB '*[^#]" + text + kAfterFunction + '\'';
}

std::string possible_users(const Names& names) {
  std::string condition = "(0";
  for (const Name& name : names) condition += " OR " + may_use(name);
  return kSchemaObjects + condition + ')';
}

}  // namespace

client::Statement server_names_query(const Names& names) {
  return client::Statement(kServerNames, std::vector{listed(names)});
}

client::Statement possible_users_query(const Names& names) {
  return client::Statement(possible_users(names));
}

client::Statement news_query(const std::string& version, const Names& missing, const Names& present,
                             const std::vector<std::string>& known_users) {
  std::string sql = std::string(kIfVersionDiffers) + '0';
  std::vector arguments{text_value(version)};
  if (!missing.empty()) {
    sql += std::string(" OR EXISTS (") + kServerNames + ')';
    arguments.push_back(listed(missing));
  }
  if (!present.empty()) {
    sql += " OR EXISTS (" + possible_users(present) + " AND sql NOT IN (''";
    for (const std::string& user : known_users) {
      sql += ", ?";
      arguments.push_back(text_value(user));
    }
    sql += "))";
  }
  return client::Statement(sql + " END", arguments);
}

}  // namespace lockstep::library
