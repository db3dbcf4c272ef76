#include "sql/util/temp_pragmas.h"

#include <algorithm>
#include <string>
#include <utility>

#include "sql/util/sql_text.h"
#include "sql/util/tokens.h"

namespace lockstep::sql {

bool mentions_pragma(std::string_view bytes) {
  const auto folded = [](char c) { return static_cast<char>(c | 0x20); };
  return !std::ranges::search(bytes, std::string_view("pragma"), {}, folded).empty();
}

bool has_temp_pragma(std::string_view sql) {
  if (!mentions_pragma(sql)) return false;
  constexpr std::string_view kTablePrefix = "pragma_";
  if (sql.starts_with("\xEF\xBB\xBF")) sql.remove_prefix(3);
  Tokens tokens(sql);
  bool has_pragma_table = false;
  std::string_view before;
  for (auto token = tokens.next(); !token.empty(); before = std::exchange(token, tokens.next())) {
    if (is_named(token, "temp") && (has_pragma_table || is_named(before, "pragma"))) return true;
    if (token == ";") has_pragma_table = false;
    if (to_lower(token.substr(0, kTablePrefix.size())) == kTablePrefix) has_pragma_table = true;
  }
  return false;
}

}  // namespace lockstep::sql
