// The real stream client, which the SQLite library and the shell use.
#include "sim/features/client/client_programs.h"
#include "sim/features/client/lost_object_drill.h"
#include "sim/features/client/owner_faults.h"
#include "sim/features/features.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {

Feature client_feature() {
  Feature feature{.name = "client"};
  feature.workloads = {
      {"client_programs",
       [](std::uint64_t seed, const Swarm& swarm) {
         return swarm.generated_programs && (real_client::allows_claims(swarm) ||
                                             Rng(seed).derive("runs the real client").chance(3, 4));
       },
       start_client_programs},
  };
  feature.drills = {{"lost_object_drill", 10, 3, nullptr, run_lost_object_drill}};
  feature.disturb = [](World& world, PlanRecorder* recorder, TimePoint until) {
    const Swarm& swarm = world.swarm();
    if (swarm.kind() == SeedKind::safety && swarm.generated_programs &&
        real_client::allows_claims(swarm))
      world.part<real_client::OwnerFaults>(recorder, world.rng().derive("faults of owners"))
          .allow(3, until);
  };
  return feature;
}

}  // namespace lockstep::sim
