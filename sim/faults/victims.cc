#include "sim/faults/victims.h"

#include <algorithm>

#include "sim/machine/util/excluded.h"
#include "sim/world/life/damage.h"

namespace lockstep::sim {
namespace {

bool other_voters_have_joined(const World& world, std::size_t victim) {
  const std::size_t voters = world.swarm().nodes;
  for (std::size_t i = 0; i < voters; ++i) {
    if (i == victim) continue;
    if (!world.machine(i).running()) return false;
    const raft::Core& core = world.machine(i).node().core();
    if (core.is_fenced() || core.membership().voter_count() < voters ||
        core.membership_index() > std::min(core.commit(), core.durable_index()))
      return false;
  }
  return true;
}

}  // namespace

std::optional<std::size_t> victim_of_damage(const World& world, FaultInjector& injector,
                                            std::size_t machine) {
  const std::size_t victim = injector.damageable(machine);
  // The faults of other seeds begin when the cluster has formed.
  // Before the other voters have joined, the damaged node may have the only copy of the log.
  if (world.swarm().faults_from_start && !other_voters_have_joined(world, victim) &&
      excluded("damage before the other voters have joined"))
    return std::nullopt;
  return victim;
}

std::optional<std::size_t> victim_of_change(const World& world, FaultInjector& injector,
                                            std::size_t machine) {
  // In a seed that damages disks, a removed or demoted voter counts as damaged, because the rest
  // must still be a quorum.
  if (!damages_disks(world.swarm()) || !excluded("removals that leave half of the voters damaged"))
    return machine;
  return victim_of_damage(world, injector, machine);
}

}  // namespace lockstep::sim
