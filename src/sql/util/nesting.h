// An upper bound on how deeply SQLite recurses for a statement, computed from the text alone.
//
// SQLite limits an expression to 1,000 levels, but it restarts the count at COLLATE, BETWEEN, row
// values and subqueries in FROM, and it does not count again after it substitutes one expression
// into another (common table expressions, aliases, generated columns). This scan counts all of
// them. Length is not depth: rows of VALUES, IN lists, CASE arms and statements do not add up.
//
// Depth that comes from the schema is bounded by the authorizer (expressions of views and generated
// columns) and by the meter (the stack that SQLite has really used).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::sql {

// The stack that a thread needs to run any statement within these bounds.
inline constexpr std::size_t kStackBytes = 32U << 20;

// Depth is a sum of weights, which follow the stack that SQLite uses for one level.
struct NestingLimits {
  std::uint64_t operator_weight;  // of an operator, a function call or a pair of parentheses
  std::uint64_t collate_weight;
  std::uint64_t depth_max;
  std::uint64_t definitions_max;  // `name AS (...)` in one statement
};

// What a node accepts from a client.
inline constexpr NestingLimits kAdmittedNesting{
    .operator_weight = 1, .collate_weight = 1, .depth_max = 10'000, .definitions_max = 5'000};
// What is given to SQLite, wherever it comes from. Schemas of release 0.1.0 were never checked,
// so this lies above what that release could run on its 8 MiB stack: 175,000 COLLATE clauses or
// 19,400 evaluated operators.
inline constexpr NestingLimits kExecutedNesting{
    .operator_weight = 8, .collate_weight = 1, .depth_max = 180'000, .definitions_max = UINT64_MAX};

// The error of a statement beyond kExecutedNesting, or too deep with the schema it uses.
inline constexpr char kNestedTooDeeply[] =
    "statement is nested too deeply, counting the views, triggers and generated columns it uses; "
    "simplify it or store intermediate results in a table";

struct TooDeep {
  std::size_t offset = 0;  // in the text: just after the last semicolon before the statement
  std::string reason;      // with the value and the limit
};

// The first statement of `sql` that exceeds the limits. Takes linear time, and constant time for a
// text too short to exceed them. Any bytes are allowed.
std::optional<TooDeep> find_too_deep(std::string_view sql, const NestingLimits& limits);

}  // namespace lockstep::sql
