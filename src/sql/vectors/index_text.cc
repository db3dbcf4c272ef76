#include "sql/vectors/index_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/text/sql_tokens.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql::vectors {
namespace {

// These tune libSQL's graph.
constexpr auto kIgnoredOptions = std::to_array<std::string_view>(
    {"type", "compress_neighbors", "max_neighbors", "alpha", "search_l", "insert_l"});

Status read_option(std::string_view token, IndexText& index) {
  std::string option = to_lower(unquoted(token));
  std::erase_if(option, is_space);
  const std::string_view key = std::string_view(option).substr(0, option.find('='));
  if (option == "metric=l2")
    index.metric = Metric::l2;
  else if (option == "metric=cosine" || option == "metric=cos")
    index.metric = Metric::cosine;
  else if (key == option || std::ranges::count(kIgnoredOptions, key) == 0)
    return fail(Errc::invalid, fmt::format("it has the unknown option {}; use 'metric=cosine' or "
                                           "'metric=l2'",
                                           token.substr(0, 60)));
  return {};
}

}  // namespace

Result<IndexText> parse_index(std::string_view sql) {
  constexpr char kWrongKey[] = "its only key must be libsql_vector_idx(COLUMN)";
  SqlTokens tokens(sql);
  std::string_view token = tokens.next();
  while (!token.empty() && token != "(") token = tokens.next();
  // Schema tools put an expression in parentheses of its own.
  std::size_t depth = 0;
  for (; token == "("; token = tokens.next()) ++depth;
  if (!is_named(token, "libsql_vector_idx") || tokens.next() != "(")
    return fail(Errc::invalid, kWrongKey);
  IndexText index{.column = tokens.next()};
  if (index.column.empty() ||
      (!is_in_sql_name(index.column.front()) && !is_in_quotes(index.column)))
    return fail(Errc::invalid, kWrongKey);
  while ((token = tokens.next()) == ",") TRY(read_option(tokens.next(), index));
  if (token != ")") return fail(Errc::invalid, kWrongKey);
  for (; depth > 0; --depth) {
    token = tokens.next();
    if (is_named(token, "asc") || is_named(token, "desc")) token = tokens.next();
    if (token != ")") return fail(Errc::invalid, kWrongKey);
  }
  if (!is_named(tokens.next(), "where")) return index;
  // The stored text can end in a comment that is not closed.
  const std::size_t begin = tokens.begin();
  for (token = tokens.next(); !token.empty() && token != ";"; token = tokens.next())
    index.where = sql.substr(begin, tokens.end() - begin);
  return index;
}

std::string bare_name(std::string_view name) {
  SqlTokens tokens(name);
  if (is_named(tokens.next(), "main") && tokens.next() == ".") name.remove_prefix(tokens.end());
  return unquoted(name);
}

}  // namespace lockstep::sql::vectors
