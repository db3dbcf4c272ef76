#include "sql/stream/pragma_results.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "base/text/sql_tokens.h"
#include "sql/exec/connection.h"
#include "sql/sandbox/pragma_policy.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

// The nodes checkpoint by themselves. SQLite reports -1 pages when it has no WAL to checkpoint.
constexpr const char* kNoCheckpoint = "SELECT 0 AS busy, -1 AS log, -1 AS checkpointed";

// Removes the "0x" of a hexadecimal number, and returns the base.
int take_base(std::string_view& number) {
  if (!number.starts_with("0x") && !number.starts_with("0X")) return 10;
  number.remove_prefix(2);
  return 16;
}

// The text before the PRAGMA's value, or "" if it has none.
std::string without_pragma_value(std::string_view sql) {
  SqlTokens tokens(sql);
  for (std::string_view token = tokens.next(); !token.empty(); token = tokens.next())
    if (token == "=" || token == "==" || token == "(")
      return std::string(sql.substr(0, tokens.begin()));
  return "";
}

}  // namespace

// SQLite reads a number of up to 31 bits, and tests only its lowest byte.
bool is_switched_on(std::string_view value) {
  const std::string word = to_lower(value);
  if (word == "on" || word == "yes" || word == "true") return true;
  const int base = take_base(value);
  std::int32_t number = 0;
  std::from_chars(value.begin(), value.end(), number, base);
  return number > 0 && number % 256 != 0;
}

std::string substitute_for_pragma(Connection& connection, std::string_view sql,
                                  const StreamState& state) {
  const Authorizer& authorizer = connection.authorizer();
  const std::string& name = authorizer.pragma();
  if (name.empty()) return "";
  if (name == "wal_checkpoint") return kNoCheckpoint;
  if (is_quoting_setting(name)) {
    const bool is_on = authorizer.setting().empty() ? connection.settings().read(name) == "1"
                                                    : is_switched_on(authorizer.setting_value());
    return fmt::format("SELECT {:d} AS {}", is_on, name);
  }
  if (std::ranges::find(kPragmasThatReport, name) != kPragmasThatReport.end())
    return without_pragma_value(sql);
  if (connection.role() != Role::reader ||
      rule_of_pragma(name, true) != PragmaRule::for_write_request)
    return "";
  const bool sets = !authorizer.setting().empty();
  const auto found = state.pragmas.find(name);
  const std::string before = found == state.pragmas.end() ? "0" : found->second;
  if (name != "analysis_limit")
    return sets ? "" : fmt::format("SELECT {:d} AS {}", is_switched_on(before), name);
  const auto limit = sets ? analysis_limit_of(authorizer.setting_value()) : std::nullopt;
  return fmt::format("SELECT {} AS {}", limit.value_or(analysis_limit_of(before).value_or(0)),
                     name);
}

bool is_query_only(const StreamState& state) {
  const auto found = state.pragmas.find("query_only");
  return found != state.pragmas.end() && is_switched_on(found->second);
}

bool defers_foreign_keys(const StreamState& state) {
  if (state.pragmas.empty()) return false;
  const auto found = state.pragmas.find(kDeferForeignKeys);
  return found != state.pragmas.end() && is_switched_on(found->second);
}

std::optional<std::uint32_t> analysis_limit_of(std::string_view value) {
  constexpr std::uint32_t kMask = 0x7fff'ffff;
  const int base = take_base(value);
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(value.begin(), value.end(), number, base);
  if (error != std::errc() || end != value.end() || number < 0) return std::nullopt;
  return static_cast<std::uint32_t>(number) & kMask;
}

}  // namespace lockstep::sql
