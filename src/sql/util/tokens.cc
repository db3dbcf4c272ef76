#include "sql/util/tokens.h"

#include <algorithm>

#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

bool opens_quotes(char c) {
  return c == '\'' || c == '"' || c == '`' || c == '[';
}

}  // namespace

bool is_in_name(char c) {
  return is_word(c) || c == '$';
}

bool is_named(std::string_view token, std::string_view name) {
  if (token.size() >= 2 && opens_quotes(token.front())) token = token.substr(1, token.size() - 2);
  return token.size() == name.size() && to_lower(token) == name;
}

std::string_view Tokens::next() {
  skip_blank();
  begin_ = at_;
  if (at_ == sql_.size()) return {};
  const char first = sql_[at_++];
  if (opens_quotes(first))
    skip_quoted(first == '[' ? ']' : first);
  else if (is_in_name(first))
    while (at_ < sql_.size() && is_in_name(sql_[at_])) ++at_;
  return sql_.substr(begin_, at_ - begin_);
}

void Tokens::skip_quoted(char end) {
  for (; at_ < sql_.size(); ++at_) {
    if (sql_[at_] != end) continue;
    const bool is_doubled = end != ']' && at_ + 1 < sql_.size() && sql_[at_ + 1] == end;
    if (!is_doubled) break;
    ++at_;
  }
  at_ = std::min(at_ + 1, sql_.size());
}

void Tokens::skip_blank() {
  while (at_ < sql_.size()) {
    const std::string_view rest = sql_.substr(at_);
    if (is_space(rest[0]))
      ++at_;
    else if (rest.starts_with("--"))
      skip_comment("\n");
    else if (rest.starts_with("/*") && rest.size() > 2)
      skip_comment("*/");
    else
      return;
  }
}

void Tokens::skip_comment(std::string_view end) {
  const std::size_t found = sql_.find(end, at_ + 2);
  if (found == std::string_view::npos) missing_ = end;
  at_ = found == std::string_view::npos ? sql_.size() : found + end.size();
}

}  // namespace lockstep::sql
