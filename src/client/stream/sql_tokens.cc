#include "client/stream/sql_tokens.h"

#include <algorithm>

namespace lockstep::client {
namespace {

char lower_case(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

bool is_quote(char c) {
  return c == '\'' || c == '"' || c == '`' || c == '[';
}

bool is_in_word(char c) {
  return c == '_' || c == '$' || (c & 0x80) != 0 || (c >= '0' && c <= '9') ||
         (lower_case(c) >= 'a' && lower_case(c) <= 'z');
}

// SQLite treats a byte order mark as white space where a token could start.
void skip_blanks(std::string_view& sql) {
  while (true) {
    sql.remove_prefix(std::min(sql.find_first_not_of(" \t\n\v\f\r"), sql.size()));
    if (sql.starts_with("--")) {
      sql.remove_prefix(std::min(sql.find('\n'), sql.size()));
    } else if (sql.starts_with("/*")) {
      sql.remove_prefix(std::min(sql.find("*/", 2), sql.size() - 2) + 2);
    } else if (sql.starts_with("\xEF\xBB\xBF")) {
      sql.remove_prefix(3);
    } else {
      return;
    }
  }
}

}  // namespace

std::string_view next_token(std::string_view& sql) {
  skip_blanks(sql);
  if (sql.empty()) return sql;
  const char first = sql.front();
  std::size_t size = 1;
  if (is_quote(first)) {
    size = std::min(sql.find(first == '[' ? ']' : first, 1), sql.size() - 1) + 1;
  } else if (is_in_word(first)) {
    while (size < sql.size() && is_in_word(sql[size])) ++size;
  }
  const std::string_view token = sql.substr(0, size);
  sql.remove_prefix(size);
  return token;
}

bool is_one_of(std::string_view token, std::initializer_list<std::string_view> words) {
  return std::ranges::any_of(words, [&](std::string_view word) {
    return std::ranges::equal(token, word, {}, lower_case);
  });
}

std::string bare_name(std::string_view token) {
  if (token.size() >= 2 && is_quote(token.front())) token = token.substr(1, token.size() - 2);
  std::string name(token);
  std::ranges::transform(name, name.begin(), lower_case);
  return name;
}

}  // namespace lockstep::client
