// Probes of Lockstep's own SQL functions (docs/reference/sql-functions.md), with arguments that
// change from row to row. Each argument is a literal or a column, because a function may keep what
// it has parsed from a literal. The expected result comes from SQLite's own functions.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "sim/features/admin/probe.h"
#include "sim/oracles/sqlite_file.h"

namespace lockstep::sim {
namespace {

// The arguments are {t} and {p}, two texts; {n} and {m}, two digits; {d}, a date with a time; {z},
// the zone that is {n} hours east of UTC; {v} and {w}, the vectors [{n}, 0] and [{m}, 0]; and {u},
// a unit of time.
struct EquivalentCalls {
  const char* own;
  const char* plain;
};

constexpr auto kEquivalentCalls = std::to_array<EquivalentCalls>({
    {"{t} REGEXP {p}", "instr({t}, {p}) > 0"},
    {"regexp('^' || {p}, {t})", "{t} GLOB {p} || '*'"},
    {"lpad({t}, {n}, 'x')",
     "substr(substr('xxxxxxxxx', 1, max({n} - length({t}), 0)) || {t}, 1, {n})"},
    {"rpad({t}, {n}, {p})", "substr({t} || replace('.........', '.', {p}), 1, {n})"},
    {"repeat({t}, {n})", "replace(hex(zeroblob({n})), '00', {t})"},
    {"bitxor({n}, {m})", "({n} | {m}) - ({n} & {m})"},
    {"django_datetime_cast_time({d}, {z}, 'UTC')", "time({d}, {n} || ' hours')"},
    {"django_datetime_cast_time({d}, 'UTC', {z})", "time({d}, -{n} || ' hours')"},
    {"django_datetime_extract({u}, {d}, {z}, 'UTC')",
     "0 + strftime(iif({u} = 'day', '%d', '%H'), {d}, {n} || ' hours')"},
    {"django_datetime_trunc({u}, {d}, {z}, 'UTC')",
     "strftime(iif({u} = 'day', '%Y-%m-%d 00:00:00', '%Y-%m-%d %H:00:00'), {d}, {n} || ' hours')"},
    {"vector_distance_l2({v}, {w})", "abs({n} - {m}) * 1.0"},
    {"vector_extract({v})", "'[' || {n} || ',0]'"},
    {"bit_or({n}) OVER pair", "{n} | lag({n}, 1, 0) OVER line"},
    {"bit_and({n}) OVER pair", "{n} & lag({n}, 1, -1) OVER line"},
    {"bit_xor({n}) OVER pair",
     "({n} | lag({n}, 1, 0) OVER line) - ({n} & lag({n}, 1, 0) OVER line)"},
    {"var_pop({n}) OVER pair", "pow({n} - coalesce(lag({n}) OVER line, {n}), 2) / 4"},
});

// The literals of one row, in the order of kArgumentNames.
constexpr std::array kArgumentNames = {"t", "p", "d", "u", "n", "z", "v", "m", "w"};
using ArgumentRow = std::array<std::string, kArgumentNames.size()>;

ArgumentRow draw_argument_row(Rng& rng) {
  const std::uint64_t n = rng.below(10);
  const std::uint64_t m = rng.below(10);
  return {one_of(rng, {"'abc'", "'cab'", "'b'", "'éa'"}),
          one_of(rng, {"'a'", "'ab'", "'c'", "'é'"}),
          one_of(rng, {"'2024-02-28 20:15:00'", "'2025-12-31 03:59:59'"}),
          one_of(rng, {"'day'", "'hour'"}),
          std::to_string(n),
          fmt::format("'UTC+0{}:00'", n),
          fmt::format("'[{},0]'", n),
          std::to_string(m),
          fmt::format("'[{},0]'", m)};
}

// A query with a `#` in place of the call, and what stands for each argument.
struct ArgumentQuery {
  std::string text;
  ArgumentRow arguments;

  [[nodiscard]] std::string with(std::string call) const {
    for (std::size_t i = 0; i < arguments.size(); ++i) {
      const std::string place = fmt::format("{{{}}}", kArgumentNames.at(i));
      for (std::size_t at = 0; (at = call.find(place)) != std::string::npos;)
        call.replace(at, place.size(), arguments.at(i));
    }
    return std::string(text).replace(text.find('#'), 1, call);
  }
};

// Each argument is a literal, or a column of the outer table `x` or of the inner table `y`.
ArgumentQuery draw_argument_query(Rng& rng) {
  ArgumentQuery query{.text = "WITH", .arguments = draw_argument_row(rng)};
  for (const char* table : {"x", "y"}) {
    std::vector<std::string> rows(rng.between(2, 4));
    for (std::size_t id = 0; id < rows.size(); ++id)
      rows[id] = fmt::format("({}, {})", id, fmt::join(draw_argument_row(rng), ", "));
    query.text += fmt::format("{} {}(id, {}) AS (VALUES {})", *table == 'x' ? "" : ",", table,
                              fmt::join(kArgumentNames, ", "), fmt::join(rows, ", "));
  }
  query.text +=
      " SELECT group_concat(quote(result), ' ') FROM (SELECT # AS result FROM x CROSS JOIN y "
      "WINDOW "
      "line AS (ORDER BY x.id, y.id), pair AS (line ROWS 1 PRECEDING) ORDER BY x.id, y.id LIMIT "
      "99)";
  std::string_view source;
  for (std::size_t i = 0; i < kArgumentNames.size(); ++i) {
    const std::string_view name = kArgumentNames.at(i);
    // These three belong to the digit before them.
    if (name != "z" && name != "v" && name != "w") source = one_of(rng, {"", "x", "y"});
    if (!source.empty()) query.arguments.at(i) = fmt::format("{}.{}", source, name);
  }
  return query;
}

}  // namespace

Probe draw_argument_probe(Rng& rng) {
  const EquivalentCalls& calls = kEquivalentCalls.at(rng.below(kEquivalentCalls.size()));
  const ArgumentQuery query = draw_argument_query(rng);
  return single_value_probe(query.with(calls.own), [plain = query.with(calls.plain)] {
    const auto rows = SqliteFile().rows(plain);
    CHECK(rows.size() == 1);
    return rows[0][0];
  });
}

}  // namespace lockstep::sim
