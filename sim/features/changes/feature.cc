// The change feed and the webhook.
#include <functional>
#include "sim/features/changes/change_client.h"
#include "sim/features/changes/changes.h"
#include "sim/features/features.h"
#include "sim/world/settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {

Feature changes_feature() {
  Feature feature{.name = "changes"};
  feature.is_subject = [](const Swarm& swarm) { return swarm.changes.enabled; };
  feature.declare = [](PlanSettings& settings, Swarm& s) {
    settings.flag("cdc", s.changes.enabled);
    settings.number("cdc/cdc_retention_bytes", s.changes.retention_bytes, 1, kSettingMax);
    settings.number("cdc/cdc_part_bytes", s.changes.part_bytes, 1, kSettingMax);
    settings.number("cdc/cdc_failures_per_100", s.changes.failures_per_100, 0, 100);
  };
  feature.tunables = {
#include "sim/features/changes/tunables.inc"
  };
  feature.workloads = {
      {"change_feed", [](std::uint64_t, const Swarm& swarm) { return swarm.changes.enabled; },
       [](World& world, TimePoint until) { world.part<ChangeClient>().start(until); }},
  };
  feature.attach = [](World& world) {
    if (SimChanges* const changes = changes_of(world))
      world.on_change_service = std::bind_front(&SimChanges::new_service, changes);
  };
  feature.check = [](World& world, const Record&) { drain_changes(world); };
  return feature;
}

}  // namespace lockstep::sim
