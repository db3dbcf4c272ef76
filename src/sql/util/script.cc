#include "sql/util/script.h"

#include <algorithm>

#include "base/text/sql_splitter.h"
#include "base/utf8.h"

namespace lockstep::sql {
namespace {

constexpr std::size_t kQuotedStatementBytes = 60;

}  // namespace

std::optional<ScriptStatement> Script::next() {
  const std::optional<SqlSpan> span = find_statement(text_.substr(next_));
  if (!span) return std::nullopt;
  const std::size_t size = span->end - span->begin;
  ScriptStatement statement{.text = text_.substr(next_ + span->begin, size),
                            .offset = next_ + span->begin,
                            .has_semicolon = span->has_semicolon};
  next_ += span->end;
  SqlTokens tokens(statement.text.substr(0, span->has_semicolon ? size - 1 : size));
  for (std::string_view& token : statement.first) token = tokens.next();
  return statement;
}

std::string place_of(std::uint64_t line, std::string_view statement) {
  std::string place = "line " + std::to_string(line) + ": ";
  const std::string_view text = statement.substr(0, kQuotedStatementBytes + 4);
  std::size_t at = 0;
  while (at < std::min(text.size(), kQuotedStatementBytes)) {
    const std::size_t length = utf8_length(text, at);
    const auto byte = static_cast<unsigned char>(text[at]);
    if (length == 0 || byte < ' ' || byte == 0x7f)
      place += ' ';
    else
      place += text.substr(at, length);
    at += std::max<std::size_t>(length, 1);
  }
  return at < text.size() ? place + "..." : place;
}

std::string name_created_by(const ScriptStatement& statement) {
  SqlTokens tokens(statement.text);
  std::string_view token = tokens.next();
  const auto skip_past = [&](std::initializer_list<std::string_view> words) {
    const auto is_token = [&token](std::string_view word) { return is_named(token, word); };
    while (!token.empty() && std::ranges::none_of(words, is_token)) token = tokens.next();
    token = tokens.next();
  };
  if (statement.edits_schema()) {
    skip_past({"values"});
    skip_past({","});
  } else if (statement.has(0, "create")) {
    skip_past({"table", "index", "view", "trigger"});
    if (is_keyword(token, "if")) skip_past({"exists"});
  } else {
    return "";
  }
  return bare_name(token);
}

}  // namespace lockstep::sql
