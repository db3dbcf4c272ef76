#include "sim/apptest/workload/sql_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include "sim/check/history/printable.h"

namespace lockstep::sim {
namespace {

bool is_word_byte(char c) {
  const auto byte = static_cast<unsigned char>(c);
  return std::isalnum(byte) != 0 || c == '_' || c == '$' || byte >= 0x80;
}

// The length of the token at the front of `sql`; npos if it is a quote or comment without an end.
std::size_t token_length(std::string_view sql) {
  const auto through = [sql](std::string_view end, std::size_t from) {
    const std::size_t at = sql.find(end, from);
    return at == std::string_view::npos ? at : at + end.size();
  };
  if (sql.starts_with("--")) return std::min(sql.find('\n'), sql.size());
  if (sql.starts_with("/*")) return through("*/", 2);
  if (sql[0] == '[') return through("]", 1);
  if (std::string_view("'\"`").contains(sql[0])) return through(sql.substr(0, 1), 1);
  if (!is_word_byte(sql[0]) && sql[0] != ':') return 1;
  return static_cast<std::size_t>(std::find_if_not(sql.begin() + 1, sql.end(), is_word_byte) -
                                  sql.begin());
}

bool is_blank_token(std::string_view token) {
  return std::isspace(static_cast<unsigned char>(token[0])) != 0 || token.starts_with("--") ||
         token.starts_with("/*");
}

// The body of a trigger has semicolons of its own, and ends with "; END".
bool is_inside_trigger(const std::vector<std::string_view>& tokens) {
  const auto word = [&tokens](std::size_t i) {
    return i < tokens.size() ? first_keyword(tokens[i]) : "";
  };
  const bool is_trigger =
      word(0) == "CREATE" && word(word(1).starts_with("TEMP") ? 2 : 1) == "TRIGGER";
  return is_trigger && !(word(tokens.size() - 1) == "END" && tokens[tokens.size() - 2] == ";");
}

}  // namespace

std::unexpected<Error> error_at(std::size_t line, std::string_view text) {
  return fail(Errc::invalid, fmt::format("line {}: {}", line, check::printable(text)));
}

std::string first_keyword(std::string_view sql) {
  std::string word(sql.begin(), std::ranges::find_if_not(sql, is_word_byte));
  for (char& c : word) c = static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return word;
}

std::vector<SqlComment> find_comments(std::string_view sql, std::size_t line) {
  std::vector<SqlComment> comments;
  std::size_t completed = 0;
  bool follows_statement = false;
  while (!sql.empty() && token_length(sql) != std::string_view::npos) {
    const std::string_view token = sql.substr(0, token_length(sql));
    if (token.starts_with("--") || token.starts_with("/*")) {
      comments.push_back({.text = token, .line = line, .follows_statement = follows_statement});
    } else if (!is_blank_token(token)) {
      follows_statement = token == ";";
      for (; completed < comments.size(); ++completed)
        comments[completed].next_keyword = is_word_byte(token[0]) ? first_keyword(token) : token;
    }
    line += static_cast<std::size_t>(std::ranges::count(token, '\n'));
    sql.remove_prefix(token.size());
  }
  return comments;
}

Result<std::vector<UserStatement>> split_statements(std::string_view sql, std::size_t line) {
  std::vector<UserStatement> statements;
  UserStatement current;
  std::vector<std::string_view> tokens;
  const auto finish = [&] {
    if (tokens.empty()) return;
    current.sql.assign(tokens.front().begin(), tokens.back().end());
    statements.push_back(std::exchange(current, {}));
    tokens.clear();
  };
  while (!sql.empty()) {
    const std::size_t length = token_length(sql);
    if (length == std::string_view::npos)
      return error_at(line,
                      "the quote or comment that begins here is not closed before the next "
                      "directive or the end of the file");
    const std::string_view token = sql.substr(0, length);
    if (std::string_view("?@$").contains(token[0]))
      return error_at(line, fmt::format("unexpected {}; write a parameter as :name, and a "
                                        "directive as a comment, such as \"-- @setup\"",
                                        token[0]));
    if (token == ";" && !is_inside_trigger(tokens)) {
      finish();
    } else if (!is_blank_token(token)) {
      if (tokens.empty()) current.line = line;
      tokens.push_back(token);
      if (token[0] == ':' && std::ranges::count(current.parameters, token.substr(1)) == 0)
        current.parameters.emplace_back(token.substr(1));
    }
    line += static_cast<std::size_t>(std::ranges::count(token, '\n'));
    sql.remove_prefix(length);
  }
  finish();
  return statements;
}

}  // namespace lockstep::sim
