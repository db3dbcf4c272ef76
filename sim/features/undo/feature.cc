// The undo of a commit or a table. The imports of sim/features/loads/ run it under faults.
#include "sim/clients/drills/drills.h"
#include "sim/features/features.h"
#include "sim/features/undo/request_counts.h"
#include "sim/features/undo/undo_drill.h"
#include "sim/world/world.h"

namespace lockstep::sim {

namespace {

void vary_foreign_keys(Rng& rng, Swarm& swarm) {
  vary_sizes(rng, swarm);
  swarm.node.database.foreign_keys = rng.chance(2, 3);
  vary_buffers(rng, swarm);
}

}  // namespace

Feature undo_feature() {
  Feature feature{.name = "undo"};
  feature.is_subject = [](const Swarm& swarm) { return swarm.admin.imports; };
  feature.drills = {
      {"undo_drill", 20, 1, vary_foreign_keys, run_undo_drill},
  };
  feature.attach = [](World& world) { world.part<RequestCounts>(); };
  feature.finish = [](World& world) { world.part<RequestCounts>().judge(); };
  return feature;
}

}  // namespace lockstep::sim
