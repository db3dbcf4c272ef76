// The real stream client, which the SQLite library and the shell use.
#include "sim/features/client/client_programs.h"
#include "sim/features/features.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {

Feature client_feature() {
  Feature feature{.name = "client"};
  feature.workloads = {
      {"client_programs",
       [](std::uint64_t seed, const Swarm& swarm) {
         return swarm.generated_programs && Rng(seed).derive("runs the real client").chance(3, 4);
       },
       start_client_programs},
  };
  return feature;
}

}  // namespace lockstep::sim
