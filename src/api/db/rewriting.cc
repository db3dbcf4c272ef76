#include "api/db/rewriting.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/text/sql_tokens.h"

namespace lockstep::api {
namespace {

// Of what is in one pair of parentheses.
struct Scope {
  bool of_dates = false;  // they hold the arguments of such a function
  bool orders = false;    // an ORDER BY has begun, in them or around them
};

bool is_of_dates(std::string_view name) {
  constexpr std::string_view kNames[] = {"date",      "time",     "datetime", "julianday",
                                         "unixepoch", "strftime", "timediff"};
  return std::ranges::any_of(kNames, [&](auto each) { return is_named(name, each); });
}

// With six decimals.
std::string julian_day(WallTime time) {
  constexpr std::int64_t kEpochMillionths = 2'440'587'500'000;
  const std::int64_t millionths = kEpochMillionths + time.unix_ms * 10 / 864;
  return fmt::format("{}.{:06}", millionths / 1'000'000, millionths % 1'000'000);
}

}  // namespace

std::string rewritten(std::string_view sql, Rng* rng, std::optional<WallTime> now) {
  std::string text;
  std::size_t copied = 0;
  bool has_changed = false;
  SqlTokens tokens(sql);
  const auto replace = [&](std::size_t begin, std::string_view by) {
    text.append(sql.substr(copied, begin - copied)).append(by);
    copied = tokens.end();
  };
  std::vector<Scope> scopes(1);
  std::string_view before;
  for (auto token = tokens.next(); !token.empty(); before = std::exchange(token, tokens.next())) {
    SqlTokens ahead = tokens;
    if (token == "(") {
      scopes.push_back({.of_dates = is_of_dates(before), .orders = scopes.back().orders});
      // As rqlite's parser prints it.
      if (is_named(before, "values") && before.end() == token.begin())
        replace(tokens.begin(), " (");
    } else if (token == ")" && scopes.size() > 1) {
      scopes.pop_back();
    } else if (token == ";") {
      scopes.assign(1, {});
    } else if (is_named(before, "order") && is_named(token, "by")) {
      scopes.back().orders = true;
    } else if (now && scopes.back().of_dates && token.size() > 3 && is_named(token, "now")) {
      replace(tokens.begin(), julian_day(*now));
      has_changed = true;
    } else if (rng != nullptr && !scopes.back().orders && is_named(token, "random") &&
               ahead.next() == "(" && ahead.next() == ")") {
      const std::size_t begin = std::exchange(tokens, ahead).begin();
      replace(begin, std::to_string(rng->next() >> 1));
      has_changed = true;
    }
  }
  return has_changed ? text.append(sql.substr(copied)) : std::string(sql);
}

}  // namespace lockstep::api
