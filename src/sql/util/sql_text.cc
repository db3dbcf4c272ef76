#include "sql/util/sql_text.h"

#include <algorithm>

#include "base/text/sql_tokens.h"

namespace lockstep::sql {

bool is_space(char c) {
  return is_sql_space(c);
}

bool is_word(char c) {
  return c != '$' && is_in_sql_name(c);
}

namespace {

std::string_view skip_spaces(std::string_view sql) {
  while (!sql.empty() && is_space(sql[0])) sql.remove_prefix(1);
  return sql;
}

std::string_view take_word(std::string_view& sql) {
  std::size_t n = 0;
  while (n < sql.size() && is_word(sql[n])) ++n;
  const std::string_view word = sql.substr(0, n);
  sql.remove_prefix(n);
  return word;
}

char lower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

}  // namespace

std::string to_lower(std::string_view text) {
  std::string result(text);
  std::ranges::transform(result, result.begin(), lower);
  return result;
}

std::string first_word(std::string_view sql) {
  const SqlToken token = first_sql_token(skip_to_statement(sql));
  return token.kind == SqlToken::Kind::word ? to_lower(token.text) : std::string();
}

bool begins_with_word(std::string_view sql, std::string_view word) {
  sql = skip_to_statement(sql);
  // The first letter decides in most calls.
  return !sql.empty() && lower(sql[0]) == word[0] && is_keyword(first_sql_token(sql).text, word);
}

bool is_row_word(std::string_view word) {
  return word == "insert" || word == "select" || word == "update" || word == "delete" ||
         word == "replace" || word == "with" || word == "values";
}

bool is_blank(std::string_view sql) {
  return skip_to_statement(sql).empty();
}

// This follows rqlite's pattern and not SQLite's tokens: a comment after PRAGMA ends the match.
bool is_disallowed_pragma(std::string_view sql) {
  constexpr std::string_view kPragma = "pragma";
  if (!begins_with_word(sql, kPragma)) return false;
  sql = skip_spaces(skip_to_statement(sql).substr(kPragma.size()));
  std::string name = to_lower(take_word(sql));
  sql = skip_spaces(sql);
  if (sql.starts_with('.')) {
    sql = skip_spaces(sql.substr(1));
    name = to_lower(take_word(sql));
    sql = skip_spaces(sql);
  }
  if (name == "wal_checkpoint") return true;
  const bool sets = sql.starts_with('=');
  return sets && (name == "journal_mode" || name == "wal_autocheckpoint" || name == "synchronous" ||
                  name == "query_only");
}

}  // namespace lockstep::sql
