#include "sql/util/schema_text.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/text/sql_tokens.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

std::string_view trimmed(std::string_view text) {
  while (!text.empty() && is_space(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_space(text.back())) text.remove_suffix(1);
  return text;
}

void add_option(ModuleText& module, std::string_view argument) {
  const std::size_t equals = argument.find('=');
  if (equals == std::string_view::npos) return;
  module.options.push_back({.key = to_lower(trimmed(argument.substr(0, equals))),
                            .value = std::string(trimmed(argument.substr(equals + 1)))});
}

}  // namespace

ModuleText module_text(std::string_view sql) {
  ModuleText module;
  SqlTokens tokens(sql);
  if (to_lower(tokens.next()) != "create" || to_lower(tokens.next()) != "virtual" ||
      to_lower(tokens.next()) != "table")
    return module;
  tokens.next();  // its name, whatever that is
  if (to_lower(tokens.next()) != "using") return module;
  module.name = bare_name(tokens.next());
  if (tokens.next() != "(") return module;
  // As SQLite hands it to the module: from its first token to its last.
  std::optional<std::size_t> begin;
  std::size_t end = 0;
  for (int depth = 1; depth > 0;) {
    const std::string_view token = tokens.next();
    if (token.empty()) break;
    if (token == "(") ++depth;
    if (token == ")") --depth;
    if (depth == 0 || (depth == 1 && token == ",")) {
      if (begin) add_option(module, sql.substr(*begin, end - *begin));
      begin.reset();
    } else if (!begin) {
      begin = tokens.begin();
    }
    end = tokens.end();
  }
  return module;
}

bool has_word(std::string_view sql, std::string_view word) {
  SqlTokens tokens(sql);
  for (std::string_view token = tokens.next(); !token.empty(); token = tokens.next())
    if (is_keyword(token, word)) return true;
  return false;
}

std::string with_end(std::string_view sql) {
  SqlToken last;
  for (std::string_view rest = sql; !rest.empty(); rest.remove_prefix(last.text.size()))
    last = first_sql_token(rest);
  return std::string(sql).append(last.is_blank() ? last.missing() : "").append(";\n");
}

std::string comment_line(std::string_view text) {
  std::string line = "-- " + std::string(text);
  std::ranges::replace_if(line, [](char c) { return static_cast<unsigned char>(c) < ' '; }, ' ');
  return line + '\n';
}

std::string name_in_quotes(std::string_view name) {
  std::string out = "\"";
  for (const char c : name) out.append(c == '"' ? 2 : 1, c);
  return out + '"';
}

}  // namespace lockstep::sql
