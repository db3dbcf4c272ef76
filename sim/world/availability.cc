#include "sim/world/availability.h"

#include <array>

#include "sim/world/feature.h"
#include "sim/world/instruments/tables.h"

namespace lockstep::sim {
namespace {

// Half of the seeds with faults aim some. Most of those also vary tunables, so that a third of the
// seeds have neither.
void draw_aimed_faults(Rng rng, Swarm& swarm) {
  if (swarm.any_fault() && rng.chance(swarm.tunables.empty() ? 1 : 6, 8))
    swarm.aimed_faults_max = rng.between(6, 10);
}

}  // namespace

Swarm draw_seed_swarm(std::uint64_t seed) {
  Swarm swarm = draw_swarm(Rng(seed).derive("swarm"));
  for (const Feature& feature : all_features()) {
    if (feature.extend != nullptr) feature.extend(Rng(seed), swarm);
    if (swarm.kind() == SeedKind::service) return swarm;
  }
  draw_tunables(Rng(seed).derive("tunables"), swarm);
  draw_aimed_faults(Rng(seed).derive("aimed faults in use"), swarm);
  return swarm;
}

std::string describe_availability(const Swarm& swarm) {
  constexpr std::array kTexts = {"",
                                 "\navailability: no fault",
                                 "\navailability: faults of one follower",
                                 "\navailability: faults of one client",
                                 "\navailability: loss of the leader",
                                 "\navailability: rolling restart behind a balancer"};
  const std::string text = kTexts.at(static_cast<std::size_t>(swarm.disturbed));
  if (swarm.applications == 0) return text;
  return text + ", " + std::to_string(swarm.applications) + " applications";
}

}  // namespace lockstep::sim
