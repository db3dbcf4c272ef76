#include "sql_text.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <utility>

#include "base/text/sql_splitter.h"
#include "base/text/sql_tokens.h"
#include "base/utf8.h"
#include "client/stream/system_tables.h"

namespace lockstep::library {
namespace {

bool has_word(std::string_view sql, std::string_view word) {
  for (auto token = next_token(sql); !token.empty(); token = next_token(sql))
    if (token.front() != '\'' && is_named(token, word)) return true;
  return false;
}

// Returns an expression for a text of any bytes. Like a literal, it has no affinity.
std::string text_expression(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string sql = "(x'";
  for (const char byte : bytes) {
    sql += kDigits[static_cast<unsigned char>(byte) >> 4U];
    sql += kDigits[static_cast<unsigned char>(byte) & 15U];
  }
  return sql + "'||'')";
}

// JSON cannot carry SQL that is not UTF-8, which PHP's quote() makes of a binary string.
std::string with_encoded_literals(std::string_view sql) {
  std::string encoded;
  const char* copied = sql.data();
  for (auto token = next_token(sql); !token.empty(); token = next_token(sql)) {
    if (token.front() != '\'' || !is_in_quotes(token) || is_valid_utf8(token)) continue;
    encoded.append(copied, token.data()).append(text_expression(unquoted(token)));
    copied = sql.data();
  }
  return encoded.append(copied, sql.data());
}

std::string database_list_query(const std::string& path) {
  return "SELECT seq, name, CASE name WHEN 'main' THEN " + text_expression(path) +
         " ELSE file END AS file FROM main.pragma_database_list";
}

std::string translate_query(const std::string& sql, const std::string& path) {
  std::string changed = client::without_system_tables(sql);
  std::string_view rest = sql;
  if (changed.size() != sql.size() || !is_one_of(next_token(rest), {"select"}) ||
      !has_word(rest, "pragma_database_list") || rest.contains("pragma_database_list("))
    return changed;
  return "WITH pragma_database_list AS (" + database_list_query(path) + ") " + sql;
}

}  // namespace

std::string_view first_statement(const char* text, std::size_t size_max) {
  for (std::size_t window = 1024;; window *= 4) {
    const std::string_view start(text, ::strnlen(text, std::min(window, size_max)));
    const std::optional<SqlSpan> span = find_statement(start);
    if (span && span->has_semicolon) return start.substr(0, span->end);
    if (start.size() < window) return start;
  }
}

bool is_blank(std::string_view sql) {
  return skip_to_statement(sql).empty();
}

bool has_comment(std::string_view sql) {
  while (!sql.empty()) {
    const SqlToken token = first_sql_token(sql);
    if (token.kind == SqlToken::Kind::comment) return true;
    sql.remove_prefix(token.text.size());
  }
  return false;
}

bool has_or_fail(std::string_view sql) {
  for (auto token = next_token(sql); !token.empty(); token = next_token(sql))
    if (is_one_of(token, {"insert", "update"}))
      return is_one_of(next_token(sql), {"or"}) && is_one_of(next_token(sql), {"fail"});
  return false;
}

std::string_view first_word(std::string_view& sql) {
  sql = skip_to_statement(sql);
  return next_token(sql);
}

int explain_mode(std::string_view sql) {
  if (!is_one_of(first_word(sql), {"explain"})) return 0;
  return is_one_of(next_token(sql), {"query"}) ? 2 : 1;
}

std::string with_explain_mode(std::string_view sql, int mode) {
  std::string_view rest = sql;
  std::string_view word = first_word(rest);
  while (is_one_of(word, {"explain", "query", "plan"})) word = next_token(rest);
  const char* const prefix = mode == 0 ? "" : mode == 1 ? "EXPLAIN " : "EXPLAIN QUERY PLAN ";
  return std::string(prefix).append(word).append(rest);
}

bool controls_transaction(const client::Statement& statement) {
  using enum client::Statement::Kind;
  return statement.kind != read && statement.kind != write && !statement.is_setting();
}

Result<client::Statement> translate(std::string sql, const std::string& path, bool is_read_only) {
  client::Statement statement(std::move(sql));
  const bool is_query = statement.kind == client::Statement::Kind::read && statement.pragma.empty();
  if (!is_valid_utf8(statement.sql)) {
    if (is_query || statement.changes_rows) statement.sql = with_encoded_literals(statement.sql);
    if (!is_valid_utf8(statement.sql))
      return fail(Errc::refused,
                  "a name, a comment or a definition in the SQL is not UTF-8, which a Lockstep "
                  "cluster needs. Convert the SQL to UTF-8");
  }
  if (statement.pragma == "data_version" || has_word(statement.sql, "pragma_data_version"))
    return fail(Errc::refused,
                "PRAGMA data_version is not available on a Lockstep cluster. To notice changes, "
                "use its change feed, or a counter in a table");
  // The server refuses this as transaction control. The sqlite3 shell asks for it with .eqp.
  if (explain_mode(statement.sql) == 2 &&
      controls_transaction(client::Statement(with_explain_mode(statement.sql, 0))))
    return client::Statement("SELECT 0 AS id, 0 AS parent, 0 AS notused, '' AS detail WHERE 0");
  if (statement.pragma == "database_list") return client::Statement(database_list_query(path));
  if (is_read_only && statement.pragma == "query_only" && statement.is_setting())
    return client::Statement("PRAGMA query_only=1");
  if (is_query) statement.sql = translate_query(statement.sql, path);
  return statement;
}

bool is_zone_modifier(std::string_view text) {
  return is_one_of(text, {"localtime", "utc"});
}

bool is_function_keyword(std::string_view token) {
  return is_one_of(token, {"like", "glob", "regexp", "match", "current_date", "current_time",
                           "current_timestamp"});
}

Names names_used(std::string_view sql, bool has_zone_argument) {
  Names names{{"collation", "binary"}};
  std::string_view previous;
  bool is_index = false;
  int date_depth = 0;  // The open parentheses of a date function.
  for (auto token = next_token(sql), next = next_token(sql); !token.empty();
       previous = token, token = next, next = next_token(sql)) {
    const std::string word = bare_name(token);
    is_index = is_index || is_one_of(token, {"index"});
    // A list of columns follows the name of a table, as in INSERT INTO log(text).
    const bool is_table = is_one_of(previous, {"into", "table", "references", "exists", "view",
                                               "with", "recursive", "."}) ||
                          (is_index && is_one_of(previous, {"on"}));
    if ((next == "(" && !is_table) || is_function_keyword(token)) names.insert({"function", word});
    if (token == "->" || token == "->>") names.insert({"function", word});
    if (is_one_of(previous, {"collate"})) names.insert({"collation", word});
    if (is_one_of(previous, {"using", "from", "join", "in", ",", "."}) && token.front() != '\'')
      names.insert({"module", word});
    if (token == "(" &&
        (date_depth > 0 || is_one_of(bare_name(previous), {"date", "time", "datetime", "julianday",
                                                           "strftime", "unixepoch"})))
      ++date_depth;
    if (date_depth == 0) continue;
    if (token == ")") --date_depth;
    if (std::string_view("?:@$#").contains(token.front())
            ? has_zone_argument
            : token.size() > word.size() && is_zone_modifier(word))
      names.insert(local_time_name());
  }
  return names;
}

}  // namespace lockstep::library
