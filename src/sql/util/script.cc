#include "sql/util/script.h"

#include <algorithm>

#include "base/utf8.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

constexpr std::size_t kQuotedStatementBytes = 60;

bool creates_trigger(const ScriptStatement& statement) {
  const bool is_temporary = statement.has(1, "temp") || statement.has(1, "temporary");
  return statement.has(0, "create") && statement.has(is_temporary ? 2 : 1, "trigger");
}

}  // namespace

std::optional<ScriptStatement> Script::next() {
  std::string_view token = tokens_.next();
  while (token == ";") token = tokens_.next();
  if (token.empty()) return std::nullopt;
  ScriptStatement statement{.text = {}, .offset = tokens_.begin()};
  std::size_t end = 0;
  bool after_semicolon = false;
  bool trigger_ended = false;  // The body of a trigger has semicolons, and ends with "; END".
  for (std::size_t count = 0; !token.empty(); token = tokens_.next(), ++count) {
    end = tokens_.end();
    statement.has_semicolon = token == ";" && (trigger_ended || !creates_trigger(statement));
    if (statement.has_semicolon) break;
    if (count < statement.first.size()) statement.first.at(count) = token;
    trigger_ended = after_semicolon && is_named(token, "end");
    after_semicolon = token == ";";
  }
  statement.text = text_.substr(statement.offset, end - statement.offset);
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
  Tokens tokens(statement.text);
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
    if (to_lower(token) == "if") skip_past({"exists"});
  } else {
    return "";
  }
  if (token.size() >= 2 && !is_in_name(token.front())) token = token.substr(1, token.size() - 2);
  return to_lower(token);
}

}  // namespace lockstep::sql
