#include "sim/machine/util/exclusion_counts.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

constexpr auto kExclusionNames = std::to_array<std::string_view>({
#include "exclusion_names.inc"
});
static_assert(std::ranges::is_sorted(kExclusionNames));

std::array<std::uint64_t, kExclusionNames.size()> exclusion_uses{};

}  // namespace

void count_exclusion(const char* name) {
  const std::string_view wanted(name);
  const auto* const found = std::ranges::lower_bound(kExclusionNames, wanted);
  if (found != kExclusionNames.end() && *found == wanted)
    ++exclusion_uses.at(static_cast<std::size_t>(found - kExclusionNames.begin()));
}

std::span<const std::string_view> exclusion_names() {
  return kExclusionNames;
}

std::vector<std::uint64_t> exclusion_counts() {
  return {exclusion_uses.begin(), exclusion_uses.end()};
}

void reset_exclusion_counts() {
  exclusion_uses = {};
}

}  // namespace lockstep::sim
