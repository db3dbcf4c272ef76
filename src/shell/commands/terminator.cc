#include "shell/commands/terminator.h"

#include <cctype>
#include <string>

#include "base/text/sql_tokens.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

bool ends_in_block_comment(std::string_view sql) {
  SqlToken last;
  for (; !sql.empty(); sql.remove_prefix(last.text.size())) last = first_sql_token(sql);
  return last.missing() == "*/";
}

// A dot before a digit begins a number.
bool is_for_the_shell(std::string_view line) {
  const std::string_view text = trimmed(line);
  const bool is_command =
      text.size() > 1 && text[0] == '.' && std::isalpha(static_cast<unsigned char>(text[1])) != 0;
  return is_command || line.starts_with('#') || is_terminator(line);
}

}  // namespace

bool is_terminator(std::string_view line) {
  line = trimmed(line);
  const std::string_view first = first_sql_token(line).text;
  if (first != "/" && !is_keyword(first, "go")) return false;
  line.remove_prefix(first.size());
  return !ends_in_block_comment(line) && next_token(line).empty();
}

bool has_no_expressions(std::string_view sql) {
  return is_one_of(next_token(sql),
                   {"begin", "commit", "end", "pragma", "release", "rollback", "savepoint"});
}

bool expects_operand(std::string_view sql) {
  std::string_view last;
  for (auto token = next_token(sql); !token.empty(); token = next_token(sql)) last = token;
  return is_one_of(last, {".",       ",",         "(",      "=",     "+",    "-",    "and",
                          "as",      "by",        "else",   "from",  "into", "join", "or",
                          "release", "savepoint", "select", "table", "then", "to",   "where"});
}

std::optional<bool> terminator_ends_statement(std::string_view held, std::string_view line) {
  if (!ends_in_block_comment(held) && is_for_the_shell(line)) return true;
  const std::string text = std::string(held) + '\n' + std::string(line);
  SqlTokens tokens(text);
  const bool is_slash = tokens.next() == "/";
  const std::string_view first = tokens.next();
  if (first.empty()) return std::nullopt;
  if (first == ";") return is_slash;
  if (is_one_of(first, {"alter", "commit", "create", "delete", "drop", "insert", "select", "update",
                        "values"}))
    return true;
  if (!is_one_of(first,
                 {"analyze", "attach", "begin", "detach", "end", "explain", "pragma", "reindex",
                  "release", "replace", "rollback", "savepoint", "vacuum", "with"}))
    return false;
  // These words can also name a column or a function, so the token after them decides.
  const std::string_view second = tokens.next();
  if (second.empty()) return std::nullopt;
  if (tokens.kind() == SqlToken::Kind::sign) return second == ";";
  return !is_one_of(second,
                    {"and", "as",    "between",   "collate", "else",  "end",  "from",    "group",
                     "in",  "is",    "isnull",    "like",    "limit", "not",  "notnull", "on",
                     "or",  "order", "returning", "then",    "union", "when", "where"});
}

}  // namespace lockstep::shell
