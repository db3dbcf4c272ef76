#include "shell/util/statement_text.h"

#include "base/text/internal_tables.h"
#include "base/text/sql_tokens.h"

namespace lockstep::shell {

std::vector<std::string_view> first_tokens(std::string_view sql) {
  std::vector<std::string_view> tokens;
  while (tokens.size() < InternalTables::kTokens) {
    const std::string_view token = next_token(sql);
    if (token.empty()) break;
    tokens.push_back(token);
  }
  return tokens;
}

bool fills_internal_table(std::string_view sql) {
  if (!is_keyword(next_token(sql), "insert") || !is_keyword(next_token(sql), "into")) return false;
  return is_one_of(bare_name(next_token(sql)),
                   {"sqlite_schema", "sqlite_master", "sqlite_stat1", "sqlite_stat4"});
}

bool has_keyword(std::string_view sql, std::string_view keyword) {
  for (auto token = next_token(sql); !token.empty(); token = next_token(sql))
    if (is_keyword(token, keyword)) return true;
  return false;
}

bool names_current_time(std::string_view sql) {
  for (SqlTokens tokens(sql); !tokens.peek().empty();) {
    const std::string_view token = tokens.next();
    if (is_one_of(token, {"current_timestamp", "current_date", "current_time"})) return true;
    if (is_in_quotes(token) && is_named(token, "now")) return true;
    const bool is_format = is_keyword(token, "strftime");
    if (!is_format && !is_one_of(token, {"date", "time", "datetime", "julianday", "unixepoch"}))
      continue;
    // Without a time value, these functions take the current time.
    SqlTokens call = tokens;
    if (call.next() != "(") continue;
    if (is_format) call.next();
    const std::string_view value = call.next();
    if (value == ")" || is_named(value, "subsec") || is_named(value, "subsecond")) return true;
  }
  return false;
}

bool creates_temp_object(std::string_view sql) {
  return is_keyword(next_token(sql), "create") && is_one_of(next_token(sql), {"temp", "temporary"});
}

std::string terminable(const std::string& sql) {
  // A line feed is added only where it is needed, because the schema would keep it.
  SqlToken last;
  for (std::string_view rest = sql; !rest.empty(); rest.remove_prefix(last.text.size()))
    last = first_sql_token(rest);
  return last.kind == SqlToken::Kind::comment ? sql + std::string(last.missing()) : sql;
}

bool switches_foreign_keys(const client::Statement& statement) {
  if (!statement.is_setting() || statement.pragma != "foreign_keys") return false;
  std::vector<std::string_view> tokens = first_tokens(statement.sql);
  if (tokens[2] == ".") tokens.erase(tokens.begin() + 1, tokens.begin() + 3);
  const bool is_call = tokens.size() == 5 && tokens[2] == "(" && tokens[4] == ")";
  return (is_call || (tokens.size() == 4 && tokens[2] == "=")) &&
         is_one_of(tokens[3], {"on", "yes", "true", "1", "off", "no", "false", "0"});
}

std::string foreign_keys_pragma(bool on) {
  return on ? "PRAGMA foreign_keys=ON" : "PRAGMA foreign_keys=OFF";
}

std::string savepoint_of(std::string_view sql) {
  std::string_view last;
  for (auto token = next_token(sql); !token.empty() && token != ";"; token = next_token(sql))
    last = token;
  return bare_name(last);
}

}  // namespace lockstep::shell
