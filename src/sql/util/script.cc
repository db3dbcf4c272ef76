#include "sql/util/script.h"

#include <algorithm>

#include "base/utf8.h"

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
    if (token == ";" && (trigger_ended || !creates_trigger(statement))) break;
    if (count < statement.first.size()) statement.first.at(count) = token;
    trigger_ended = after_semicolon && is_named(token, "end");
    after_semicolon = token == ";";
  }
  statement.text = text_.substr(statement.offset, end - statement.offset);
  return statement;
}

std::size_t line_at(std::string_view text, std::size_t offset) {
  return 1 + static_cast<std::size_t>(std::ranges::count(text.substr(0, offset), '\n'));
}

std::string place_of(std::string_view script, const ScriptStatement& statement) {
  std::string place = "line " + std::to_string(line_at(script, statement.offset)) + ": ";
  const std::string_view text = statement.text;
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

void add_place(std::string& error, std::string_view script, std::uint64_t number) {
  if (!script.starts_with(kScriptMark)) return;
  Script statements(script);
  while (const auto statement = statements.next()) {
    if (--number != 0) continue;
    error += " (" + place_of(script, *statement) + ')';
    return;
  }
}

}  // namespace lockstep::sql
