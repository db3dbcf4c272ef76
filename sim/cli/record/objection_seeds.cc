#include "sim/cli/record/objection_seeds.h"

#include <utility>

namespace lockstep::sim {

void ObjectionSeeds::add(const std::string& error, SeedSet seeds) {
  if (seeds.empty()) return;
  SeedSet& kept = by_error_[error];
  seeds.add(std::exchange(kept, {}));
  for (std::uint64_t left = kSeedsMax; left > 0 && !seeds.empty(); --left) {
    const SeedRange lowest{.first = seeds.lowest(), .last = seeds.lowest()};
    kept.add(lowest);
    seeds.remove(lowest);
  }
}

}  // namespace lockstep::sim
