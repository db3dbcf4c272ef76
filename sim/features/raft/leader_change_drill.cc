#include "sim/features/raft/leader_change_drill.h"

#include "sim/clients/drills/drill.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

class LeaderChangeDrill : public Drill {
 public:
  explicit LeaderChangeDrill(World& world) : Drill(world, "leader change drill") {}

  void run() {
    if (!converge()) return;
    if (rng_.chance(1, 3))
      world_.crash(leader(), {.power = rng_.chance(1, 2)}, milliseconds(10));
    else if (!transfer_leadership())
      return;
    converge();
  }
};

}  // namespace

void run_leader_change_drill(World& world) {
  LeaderChangeDrill(world).run();
}

}  // namespace lockstep::sim
