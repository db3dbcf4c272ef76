// The continuous archive. Its drill is with those of the backups, whose clusters it shares.
#include <functional>
#include "sim/features/archive/archive.h"
#include "sim/features/archive/late_appends.h"
#include "sim/features/features.h"
#include "sim/oracles/life_oracle.h"
#include "sim/world/settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {

Feature archive_feature() {
  Feature feature{.name = "archive"};
  feature.is_subject = [](const Swarm& swarm) { return swarm.archives; };
  feature.draw = [](const Rng& rng, Swarm& swarm) {
    swarm.archives = rng.derive("archive", 10).chance(1, 8);
  };
  feature.declare = [](PlanSettings& settings, Swarm& s) { settings.flag("archive", s.archives); };
  feature.tunables = {
#include "sim/features/archive/tunables.inc"
  };
  feature.defences = {
#include "sim/features/archive/defences.inc"
  };
  feature.attach = [](World& world) {
    if (!world.swarm().keeps_history) return;
    if (world.swarm().archives) world.part<LateAppends>();
    auto* const archive = &world.part<SimArchive>();
    world.life_oracle().watch_archive = std::bind_front(&SimArchive::watch_stop, archive);
    world.on_node_options.listen(std::bind_front(&SimArchive::configure, archive));
    world.on_member_step.listen(std::bind_front(&SimArchive::after_step, archive));
    world.on_faults.listen(std::bind_front(&SimArchive::set_faulty, archive));
  };
  feature.finish = [](World& world) { world.part<SimArchive>().finish(); };
  return feature;
}

}  // namespace lockstep::sim
