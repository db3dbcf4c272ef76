// Bootstrap, membership, upgrades, stops and planned changes of leader.
#include <array>
#include "sim/clients/drills/drills.h"
#include "sim/clients/requests.h"
#include "sim/features/features.h"
#include "sim/features/lifecycle/damage_drill.h"
#include "sim/features/lifecycle/drain_drill.h"
#include "sim/features/lifecycle/preference_drill.h"
#include "sim/features/lifecycle/removal_drill.h"
#include "sim/features/lifecycle/reopen_drill.h"
#include "sim/features/lifecycle/stall_drill.h"
#include "sim/features/lifecycle/stop_drill.h"
#include "sim/features/lifecycle/upgrade_drill.h"
#include "sim/features/raft/read_drill.h"
#include "sim/machine/util/draws.h"
#include "sim/machine/util/excluded.h"
#include "sim/world/life/damage.h"
#include "sim/world/settings.h"
#include "sim/world/upgrades.h"
#include "sim/world/world.h"

namespace lockstep::sim {

namespace {

void vary_stops(Rng& rng, Swarm& swarm) {
  swarm.life.step_down = !rng.chance(1, 4);
  if (rng.chance(1, 3)) swarm.life.shutdown_delay = milliseconds(rng.between(50, 2'000));
  swarm.write_queue.timeout = milliseconds(one_of(rng, {1, 50, 400}));
  swarm.write_queue.batch_size = one_of(rng, {1U, 3U, 128U});
}

void vary_drains(Rng& rng, Swarm& swarm) {
  vary_stops(rng, swarm);
  vary_voters(rng, swarm);
  if (Rng upgrade = rng.derive("upgrade"); upgrade.chance(1, 2)) add_upgrade_drill(upgrade, swarm);
}

void vary_stalls(Rng& rng, Swarm& swarm) {
  vary_voters(rng, swarm);
  add_read_drill(rng.derive("reads"), swarm);
}

void vary_preferences(Rng& rng, Swarm& swarm) {
  vary_voters(rng, swarm);
}

void vary_storage(Rng& rng, Swarm& swarm) {
  vary_sizes(rng, swarm);
  vary_buffers(rng, swarm);
  vary_voters(rng, swarm);
}

void vary_removals(Rng& rng, Swarm& swarm) {
  vary_stops(rng, swarm);
  swarm.life.stop_when_removed = rng.chance(1, 4);
  if (!rng.chance(1, 3)) return;
  swarm.life.reap.voters = milliseconds(one_of(rng, {1'500, 4'500, 6'000}));
  swarm.life.reap.read_replicas = milliseconds(one_of(rng, {0, 1'500, 6'000}));
}

// A reap timeout can end between two of the leader's checks, which are a second apart.
void vary_reaping(Rng& rng, Swarm& swarm) {
  vary_removals(rng, swarm);
  if (swarm.life.reap.voters > Duration::zero() && rng.chance(1, 2))
    swarm.life.reap.voters = milliseconds(900);
  vary_leader(rng, swarm);
}

void vary_restarts(Rng& rng, Swarm& swarm) {
  vary_removals(rng, swarm);
  swarm.archives = rng.chance(2, 3);
  vary_voters(rng, swarm);
}

void run_damage_scenes(World& world) {
  for (std::uint64_t scene = 0; scene < 3; ++scene) {
    Rng rng = world.rng().derive("damage drill", scene);
    const LastBatchDamage damage = draw_last_batch_damage(world, rng);
    run_damage_drill(world, damage, rng);
  }
}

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
  if (excluded("membership changes of a recovering node")) swarm.weight_of(Fault::recover) = 0;
}

}  // namespace

Feature lifecycle_feature() {
  Feature feature{.name = "lifecycle"};
  feature.adapt = [](const Rng& rng, Swarm& swarm) { draw_life(rng.derive("life cycle"), swarm); };
  feature.extend = [](const Rng& rng, Swarm& swarm) {
    draw_versions(rng.derive("versions"), swarm);
  };
  feature.declare = [](PlanSettings& settings, Swarm& s) {
    settings.flag("bootstrap_expect", s.expect);
    settings.number("discovery", s.discovery.mode, 0, 2);
    settings.number("discovery/discovery_expect", s.discovery.expect, 0, kPlanNodesMax);
    settings.number("discovery/discovery_failures_per_100", s.discovery.failures_per_100, 0, 100);
    settings.flag("discovery/discovery_partial", s.discovery.partial);
    settings.flag("discovery/discovery_foreign", s.discovery.foreign);
    settings.flag("discovery/discovery_dead_record", s.discovery.dead_record);
    settings.flag("discovery/discovery_partitioned", s.discovery.starts_partitioned);
    settings.weight("member_changes", s.weight_of(Fault::change_member));
    settings.weight("upgrades/binary_swaps", s.weight_of(Fault::replace_binary));
    settings.weight("upgrades/version_raises", s.weight_of(Fault::raise_version));
    settings.number("max_cluster_version", s.node.versions.max, 1, wire::kReleaseVersions.max);
    settings.time("upgrade_restart_max", s.restart_max);
    settings.time("snapshot_interval", s.life.snapshot_interval);
    settings.time("reap/reap_timeout", s.life.reap.voters);
    settings.time("reap/reap_replica_timeout", s.life.reap.read_replicas);
    settings.flag("stop_when_removed", s.life.stop_when_removed);
    settings.flag("stop_transfers_leadership", s.life.step_down);
    settings.time("shutdown_delay", s.life.shutdown_delay);
  };
  feature.tunables = {
#include "sim/features/lifecycle/tunables.inc"
  };
  feature.tunables = mark_disruptive(feature.tunables);
  // The reopen drill is the last, because a plan may name several and it leaves corruption behind.
  feature.drills = {
      {"upgrade_drill", 0, 3, nullptr, run_upgrade_drill},
      {"stop_drill", 35, 1, vary_restarts, run_stop_drill},
      {"drain_drill", 30, 1, vary_drains, run_drain_drill},
      {"removal_drill", 30, 3, vary_reaping, run_removal_drill},
      {"stall_drill", 20, 3, vary_stalls, run_stall_drill},
      {"preference_drill", 45, 3, vary_preferences, run_preference_drill},
      {"damage_drill", 35, 3, vary_storage, run_damage_scenes},
      {"reopen_drill", 35, 3, vary_storage, run_reopen_drill},
  };
  return feature;
}

}  // namespace lockstep::sim
