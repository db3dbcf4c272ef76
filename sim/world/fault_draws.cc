#include "sim/world/fault_draws.h"

#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {

FaultDraws::FaultDraws(const Rng& parent) {
  generators_.reserve(kFaults);
  for (std::size_t i = 0; i < kFaults; ++i)
    generators_.push_back(parent.derive(fault_name(static_cast<Fault>(i))));
}

Rng& FaultDraws::of(Fault fault) {
  return generators_[static_cast<std::size_t>(fault)];
}

// Each fault draws one number for each unit of its weight, and the highest number wins.
Fault FaultDraws::choose(const std::array<unsigned, kFaults>& weights) {
  std::size_t winner = kFaults;
  std::uint64_t highest = 0;
  for (std::size_t i = 0; i < kFaults; ++i) {
    for (unsigned unit = 0; unit < weights[i]; ++unit) {
      const std::uint64_t number = generators_[i].next();
      if (number < highest) continue;
      highest = number;
      winner = i;
    }
  }
  CHECK(winner < kFaults);
  return static_cast<Fault>(winner);
}

}  // namespace lockstep::sim
