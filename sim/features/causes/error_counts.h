// What the ledger of causes has said about each kind of error, in a run or a sweep.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace lockstep::sim {

struct ErrorCount {
  std::uint64_t judged = 0;
  std::uint64_t objections = 0;  // The errors for which it found no cause.
  std::uint64_t seeds = 0;       // The runs with an objection.
};
// In the order of error_names().
using ErrorCounts = std::vector<ErrorCount>;

// The names in the table of error_table.cc.
[[nodiscard]] std::span<const std::string_view> error_names();

}  // namespace lockstep::sim
