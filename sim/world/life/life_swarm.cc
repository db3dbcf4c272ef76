// Draws the flags of the nodes' life cycle for a seed.
#include <array>
#include <cstddef>

#include "sim/machine/util/excluded.h"
#include "sim/world/life/damage.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {

void draw_life(Rng rng, Swarm& swarm) {
  constexpr std::array kSnapshotSeconds = {1, 10, 10, 10};
  // A leader needs up to 4 s to notice a silence, so two of these are longer than that.
  constexpr std::array kReapMilliseconds = {0, 300, 1'500, 4'500, 6'000};
  api::LifeOptions& life = swarm.life;
  life.snapshot_interval = seconds(kSnapshotSeconds[rng.below(kSnapshotSeconds.size())]);
  // Only a node that leads until its exit must upload the rest of the archive itself.
  life.step_down = !rng.chance(1, swarm.archives ? 2 : 8);
  if (Rng delay = rng.derive("shutdown delay"); delay.chance(1, 4))
    life.shutdown_delay = milliseconds(delay.between(50, 2'000));
  if (!swarm.draws(Fault::change_member)) return;
  life.stop_when_removed = rng.chance(1, 3);
  // Reaping removes any node.
  if (damages_disks(swarm) && excluded("removals that leave half of the voters damaged")) return;
  if (!rng.chance(1, 2)) return;
  life.reap.voters = milliseconds(kReapMilliseconds[rng.below(kReapMilliseconds.size())]);
  life.reap.read_replicas = milliseconds(kReapMilliseconds[rng.below(kReapMilliseconds.size())]);
  if (excluded("membership changes of a recovering node"))
    swarm.faults[static_cast<std::size_t>(Fault::recover)] = 0;
}

}  // namespace lockstep::sim
