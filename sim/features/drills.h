// A drill provokes one situation that random faults rarely reach, and demands what the manual
// promises for it. It has seeds of its own, with a healthy cluster in a configuration that it
// chooses, so it need not excuse the odd limits or the damage of a safety seed.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "sim/world/feature.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {

// Each name is also the setting that selects the drill in a plan.
std::vector<std::string_view> drill_names();

// The configuration of a seed of a sweep: that of draw_seed_swarm(), or that of one drill.
Swarm draw_sweep_swarm(std::uint64_t seed);

// Runs the drills of Swarm::drills.
class Drills final : public Feature {
 public:
  void finish(World& world) override;
};

}  // namespace lockstep::sim
