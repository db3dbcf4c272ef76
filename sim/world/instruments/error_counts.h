// What the ledger of causes has said about each kind of error, in a run or a sweep.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace lockstep::sim {

class World;

struct ErrorCount {
  std::uint64_t judged = 0;
  std::uint64_t objections = 0;  // The errors for which it found no cause.
  std::uint64_t seeds = 0;       // The runs with an objection.
};
// In the order of error_names().
using ErrorCounts = std::vector<ErrorCount>;

// The names in the table of sim/features/causes/error_table.cc.
[[nodiscard]] std::span<const std::string_view> error_names();

// What a run's report takes from the feature that judges errors. Get it with World::part().
struct ErrorFindings {
  explicit ErrorFindings(const World& /*world*/) {}

  ErrorCounts counts = ErrorCounts(error_names().size());
  // Returns the causes to show beside a violation of this invariant, if any.
  std::function<std::string(std::string_view invariant, TimePoint when)> causes;
};

}  // namespace lockstep::sim
