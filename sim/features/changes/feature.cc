// The change feed and the webhook.
#include <functional>
#include "sim/features/changes/change_client.h"
#include "sim/features/changes/changes.h"
#include "sim/features/features.h"
#include "sim/machine/util/draws.h"
#include "sim/world/settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

// The oracle's copy cannot follow all generated SQL, and large rows would make it slow.
void draw_changes(Rng rng, Swarm& swarm) {
  if (!rng.chance(1, 10) || swarm.draws(Act::any) || swarm.ballast_bytes > 0) return;
  swarm.changes.enabled = true;
  if (rng.chance(1, 4)) swarm.changes.retention_bytes = one_of<std::uint64_t>(rng, {4'000, 40'000});
  swarm.changes.part_bytes = one_of<std::size_t>(rng, {60, 2'000, 256U << 10U});
  swarm.changes.failures_per_100 = one_of<unsigned>(rng, {0, 20, 70});
  // Only a commit of several parts can be split for the webhook.
  if (swarm.changes.part_bytes == 60 && rng.chance(2, 3))
    swarm.tunables["webhook_group_parts"] = static_cast<std::int64_t>(rng.between(1, 4));
}

}  // namespace

Feature changes_feature() {
  Feature feature{.name = "changes"};
  feature.is_subject = [](const Swarm& swarm) { return swarm.changes.enabled; };
  feature.adapt = [](const Rng& rng, Swarm& swarm) { draw_changes(rng.derive("cdc"), swarm); };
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
