#include "migration/version_risks.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/text/sql_tokens.h"

namespace lockstep::migration {
namespace {

// Their last bit depends on the C library.
constexpr auto kFunctionsOfLibm = std::to_array<std::string_view>(
    {"acos", "acosh", "asin",  "asinh", "atan", "atan2", "atanh", "bm25", "cos", "cosh", "exp",
     "ln",   "log",   "log10", "log2",  "pow",  "power", "sin",   "sinh", "tan", "tanh"});
// SQLite has changed their rounding, their formats, or their results for unusual arguments. That
// also holds for the JSON functions.
constexpr auto kChangedFunctions = std::to_array<std::string_view>(
    {"concat_ws", "date", "datetime", "format", "julianday", "printf", "quote", "round", "strftime",
     "time", "timediff", "unixepoch"});

bool is_listed(const auto& list, std::string_view name) {
  return std::ranges::find(list, name) != list.end();
}

// After these words, a name before a parenthesis is a table's.
bool introduces_table(std::string_view word) {
  return word == "into" || word == "table" || word == "exists" || word == "references";
}

}  // namespace

bool is_same_sqlite(std::uint32_t one, std::uint32_t other) {
  return one != 0 && one / 1000 == other / 1000;
}

std::string version_risk(std::string_view sql, bool same_sqlite) {
  SqlTokens tokens(sql);
  std::string before, last;
  bool is_read = false;
  for (auto token = tokens.next(); !token.empty(); token = tokens.next()) {
    std::string word = token.front() == '\'' ? "'" : bare_name(token);
    if (last.empty() || last == ";") is_read = word == "select";
    if (!is_read && word == "(" && !introduces_table(before)) {
      const bool has_changed = is_listed(kChangedFunctions, last) || last.starts_with("json");
      if (is_listed(kFunctionsOfLibm, last) || (!same_sqlite && has_changed))
        return "calls " + last + "()";
    }
    if (!is_read && !same_sqlite) {
      // Another planner may return rows in another order, and sum() has changed too.
      if (word == "select" || word == "limit" || (word == "from" && last != "delete"))
        return "writes the result of a query";
      if (token == "->" || token == "->>") return "uses a JSON operator";
    }
    before = std::exchange(last, std::move(word));
  }
  return "";
}

}  // namespace lockstep::migration
