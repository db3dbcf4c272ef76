// How often a run has used each allowance or exclusion, that is, has called excluded() with its
// name. The counts belong to the process, because a seed draws its settings before it has a World.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace lockstep::sim {

// The build finds these names in the source, so the list includes the unused ones. It is sorted. A
// name that stands only in a static_assert is not in it.
[[nodiscard]] std::span<const std::string_view> exclusion_names();
// The uses since the last reset, in the order of exclusion_names().
[[nodiscard]] std::vector<std::uint64_t> exclusion_counts();
void reset_exclusion_counts();

}  // namespace lockstep::sim
