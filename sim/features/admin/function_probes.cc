// Probes of the SQL functions that Lockstep replaces for long arguments
// (docs/internals/hostile-sql.md). SQLite's own versions give the expected result.
#include <fmt/format.h>
#include <sqlite3.h>

#include <array>
#include <bit>
#include <cstdint>
#include <string>
#include <utility>

#include "base/check.h"
#include "sim/features/admin/probe.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/sqlite_file.h"
#include "sql/database.h"
#include "sql/sandbox/bounded_text.h"

namespace lockstep::sim {
namespace {

// An SQL expression for at least `bytes` bytes of `unit`, repeated.
std::string repeated_text(std::string_view unit, std::size_t bytes) {
  return fmt::format("replace(hex(zeroblob({})),'00','{}')", bytes / unit.size() + 1, unit);
}

// Each product of two lengths is above sql::kSoonDoneMax, so that the replacements run.
std::string draw_function_call(Rng& rng) {
  constexpr std::size_t kLong = 7'000;
  constexpr std::size_t kShort = 700;
  static_assert(kLong * kShort > sql::kSoonDoneMax);
  const std::string_view unit = one_of(rng, {"ab", "aab", "é€a", "Ab_"});
  const std::string_view end = one_of(rng, {"", "b", "é", "z%", "]"});
  const std::string_view other_end = rng.chance(1, 2) ? end : one_of(rng, {"", "a", "€", "Z"});
  const std::string text = fmt::format("{}||'{}'", repeated_text(unit, kLong), end);
  const std::string part = fmt::format("{}||'{}'", repeated_text(unit, kShort), other_end);
  switch (rng.below(6)) {
    case 0:
      return fmt::format("instr(CAST({0} AS {2}),CAST({1} AS {2}))", text, part,
                         one_of(rng, {"TEXT", "BLOB"}));
    case 1:
      return fmt::format("replace({},{},'{}')", text, part, one_of(rng, {"", "-", "€€"}));
    case 2:
      return fmt::format("{}({},{})", one_of(rng, {"trim", "ltrim", "rtrim"}), text, part);
    case 3: {
      const std::string digits = repeated_text(one_of(rng, {"0fab", "C3é", "1 2"}), kLong);
      return fmt::format("unhex({}||'{}',{}||'é')", digits, end, repeated_text(" ", kShort));
    }
    case 4: {
      const std::string_view start = one_of(rng, {"%", "_%", "%_", "%%A", "", "%!_"});
      const std::string_view rest = one_of(rng, {"", "%", "_", "!%", "%b"});
      return fmt::format("({}) LIKE '{}'||{}||'{}'{}", text, start, part, rest,
                         one_of(rng, {"", " ESCAPE '!'", " ESCAPE '_'"}));
    }
    default: {
      const std::string_view start = one_of(rng, {"*", "?*", "*[a-c_]", "[^x]*", "*[]é]", ""});
      return fmt::format("({}) GLOB '{}'||{}||'{}'", text, start, part,
                         one_of(rng, {"", "*", "?", "[%-a]", "[", "*[^b]"}));
    }
  }
}

// Lockstep replaces the functions for the whole process, so a bare connection has to undo that.
std::string result_of_sqlite(const std::string& query) {
  struct Original {
    const char* name;
    int arguments;
    std::array<char, 4> wildcards = {};  // SQLite's struct compareInfo.
  };
  std::array<Original, 9> originals{{{"instr", 2},
                                     {"replace", 3},
                                     {"unhex", 2},
                                     {"like", 2, {'%', '_', 0, 1}},
                                     {"like", 3, {'%', '_', 0, 1}},
                                     {"glob", 2, {'*', '?', '[', 0}},
                                     {"ltrim", 2},
                                     {"rtrim", 2},
                                     {"trim", 2}}};
  SqliteFile database;
  std::uintptr_t sides = 0;  // The three trim functions get 1, 2 and 3 in place of a pointer.
  for (Original& each : originals) {
    void* const data = std::string_view(each.name).ends_with("trim") ? std::bit_cast<void*>(++sides)
                                                                     : each.wildcards.data();
    if (const auto function = sql::own_text_function(each.name, each.arguments))
      CHECK(sqlite3_create_function_v2(database.handle(), each.name, each.arguments, SQLITE_UTF8,
                                       data, function, nullptr, nullptr, nullptr) == SQLITE_OK);
  }
  const auto rows = database.rows(query);
  CHECK(rows.size() == 1);
  return rows[0][0];
}

}  // namespace

// The ledger of causes judges these errors.
bool is_failed_read(const JsonCheck& body) {
  const std::string error = body.at("/results/0/error");
  return (body.at("/error") != "absent" || error == sql::kReadInterrupted ||
          error == sql::kNoShare) &&
         excluded("reads that give way to other work");
}

Probe single_value_probe(const std::string& query, std::function<std::string()> expected) {
  Probe probe{.request = http_request("POST", "/db/query?level=none", query),
              .rule = "query result differs from plain SQLite"};
  probe.request.headers = {{"content-type", "text/plain"}};
  probe.check = [expected = std::move(expected)](const ProbeOutcome& seen) -> std::string {
    if (seen.response.status != 200) return "";
    JsonCheck body(seen.response.body);
    if (is_failed_read(body)) return "";
    body.expect("/results/0/error", "absent");
    body.expect("/results/0/values/0/0", expected());
    return body.problem();
  };
  return probe;
}

Probe draw_function_probe(Rng& rng) {
  const std::string query = fmt::format(
      "SELECT typeof(v)||' '||length(v)||' '||hex(substr(v,1,30))||hex(substr(v,-30)) "
      "FROM (SELECT coalesce({},'no value') AS v LIMIT 1 OFFSET 0)",
      draw_function_call(rng));
  return single_value_probe(query, [query] { return result_of_sqlite(query); });
}

}  // namespace lockstep::sim
