#include "sim/features/drills.h"

#include <array>
#include <functional>
#include <initializer_list>

#include "sim/clients/admin/probe.h"
#include "sim/clients/admin/statistics_oracle.h"
#include "sim/features/lifecycle/damage_drill.h"
#include "sim/features/lifecycle/drain_drill.h"
#include "sim/features/lifecycle/preference_drill.h"
#include "sim/features/lifecycle/removal_drill.h"
#include "sim/features/lifecycle/reopen_drill.h"
#include "sim/features/lifecycle/stall_drill.h"
#include "sim/features/lifecycle/stop_drill.h"
#include "sim/features/sql/undo_drill.h"
#include "sim/world/availability.h"
#include "sim/world/backup/archive_drills.h"
#include "sim/world/backup/choice_drills.h"
#include "sim/world/backup/key_drill.h"
#include "sim/world/backup/restore_drills.h"
#include "sim/world/backup/upload_drills.h"
#include "sim/world/instruments/tables.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

// Sizes and speeds vary, but no limit refuses or ends a request sooner than in production.
Swarm draw_healthy_cluster(Rng& rng, std::size_t voters_min) {
  Swarm swarm = calm_swarm();
  swarm.asks_for_grounds = true;
  swarm.nodes = one_of<std::size_t>(rng, {voters_min, 3, 3, 3, 3, 5});
  swarm.learner = rng.chance(1, 5) && swarm.nodes > 1;
  swarm.expect = rng.chance(1, 4) && swarm.nodes > 1;
  swarm.safety = seconds(1);
  swarm.clients = 2;
  swarm.drift_ppm_max = one_of(rng, {0, 100, 50'000});
  swarm.network.delay_max = microseconds(rng.between(200, 4'000));
  swarm.network.in_order = rng.chance(1, 2);
  swarm.disk_speed.sync_max = microseconds(rng.between(100, 4'000));
  node::NodeOptions& node = swarm.node;
  node.raft.election_timeout = milliseconds(rng.between(150, 500));
  node.raft.heartbeat_interval = node.raft.election_timeout / 6;
  node.apply_timeout = node::NodeOptions().apply_timeout;
  node.log.segment_bytes = one_of(rng, {16U << 10U, 128U << 10U});
  node.durable_point_entries = one_of(rng, {10U, 8'192U});
  node.image_piece_bytes = one_of(rng, {4U << 10U, 256U << 10U});
  swarm.life.snapshot_interval = seconds(one_of(rng, {1, 10}));
  return swarm;
}

void vary_nothing(Rng& /*rng*/, Swarm& /*swarm*/) {}

void vary_stops(Rng& rng, Swarm& swarm) {
  swarm.life.step_down = !rng.chance(1, 4);
  if (rng.chance(1, 3)) swarm.life.shutdown_delay = milliseconds(rng.between(50, 2'000));
  swarm.write_queue.timeout = milliseconds(one_of(rng, {1, 50, 400}));
  swarm.write_queue.batch_size = one_of(rng, {1U, 3U, 128U});
}

void vary_removals(Rng& rng, Swarm& swarm) {
  vary_stops(rng, swarm);
  swarm.life.stop_when_removed = rng.chance(1, 4);
  if (!rng.chance(1, 3)) return;
  swarm.life.reap.voters = milliseconds(one_of(rng, {1'500, 4'500, 6'000}));
  swarm.life.reap.read_replicas = milliseconds(one_of(rng, {0, 1'500, 6'000}));
}

void vary_restarts(Rng& rng, Swarm& swarm) {
  vary_removals(rng, swarm);
  swarm.archives = rng.chance(2, 3);
}

void vary_sizes(Rng& rng, Swarm& swarm) {
  swarm.node.log_keep_entries = one_of(rng, {0U, 2U, 20U, 10'240U});
  draw_tunables(rng.derive("tunables"), swarm);
  for (const TunableRow& row : tunable_rows())
    if (row.is_disruptive) swarm.tunables.erase(std::string(row.name));
}

void vary_foreign_keys(Rng& rng, Swarm& swarm) {
  vary_sizes(rng, swarm);
  swarm.node.database.foreign_keys = rng.chance(2, 3);
}

// These drills start clusters of their own.
void vary_side_clusters(Rng& rng, Swarm& swarm) {
  vary_sizes(rng, swarm);
  swarm.nodes = 1;
  swarm.learner = swarm.expect = false;
}

void run_half_of(World& world, std::initializer_list<void (*)(const BackupSite&, Rng)> scenes) {
  SimStore store(world.queue(), world.trace(), world.rng().derive("drill store"), {});
  const BackupSite site{world.queue(), world.trace(), world.violations(), store, calm_swarm().node};
  std::uint64_t number = 0;
  for (const auto scene : scenes) {
    Rng rng = world.rng().derive("scene", number++);
    if (rng.chance(1, 2) && !world.violations().any()) scene(site, rng);
  }
}

void run_backup_scenes(World& world) {
  run_half_of(world, {run_key_drill, run_shared_backup_drill,
                      [](const BackupSite& site, Rng rng) { run_clock_drill(site, rng, true); },
                      [](const BackupSite& site, Rng rng) { run_clock_drill(site, rng, false); },
                      run_schedule_drill, run_deposed_leader_drill, run_unusable_backup_drill,
                      run_restore_race_drill, run_old_disks_drill, run_repeated_term_drill});
}

void run_archive_scenes(World& world) {
  run_half_of(world, {run_staging_drill, run_backlog_drill, run_gap_drill, run_resumed_base_drill,
                      run_damage_drill, run_retention_drill, run_forked_history_drill,
                      run_restore_point_drill});
}

void run_damage_scenes(World& world) {
  for (std::uint64_t scene = 0; scene < 3; ++scene) {
    Rng rng = world.rng().derive("damage drill", scene);
    const LastBatchDamage damage = draw_last_batch_damage(world, rng);
    run_damage_drill(world, damage, rng);
  }
}

struct DrillRow {
  std::string_view name;
  std::uint64_t per_1000;  // Of the seeds that are not service seeds.
  std::size_t voters_min;
  void (*configure)(Rng&, Swarm&);
  void (*run)(World&);
};

// The reopen drill is the last, because a plan may name several and it leaves corruption behind.
constexpr auto kDrills = std::to_array<DrillRow>({
    {"statistics_drill", 10, 1, vary_sizes, run_statistics_drill},
    {"backup_drill", 35, 1, vary_side_clusters, run_backup_scenes},
    {"archive_drill", 35, 1, vary_side_clusters, run_archive_scenes},
    {"undo_drill", 20, 1, vary_foreign_keys, run_undo_drill},
    {"stop_drill", 20, 1, vary_restarts, run_stop_drill},
    {"drain_drill", 30, 1, vary_stops, run_drain_drill},
    {"removal_drill", 30, 3, vary_removals, run_removal_drill},
    {"stall_drill", 15, 3, vary_nothing, run_stall_drill},
    {"preference_drill", 20, 3, vary_nothing, run_preference_drill},
    {"damage_drill", 20, 3, vary_sizes, run_damage_scenes},
    {"reopen_drill", 35, 3, vary_sizes, run_reopen_drill},
});

}  // namespace

std::vector<std::string_view> drill_names() {
  std::vector<std::string_view> names;
  names.reserve(kDrills.size());
  for (const DrillRow& drill : kDrills) names.push_back(drill.name);
  return names;
}

Swarm draw_sweep_swarm(std::uint64_t seed) {
  Swarm swarm = draw_seed_swarm(seed);
  if (swarm.kind() == SeedKind::service) return swarm;
  Rng rng = Rng(seed).derive("drill");
  std::uint64_t left = rng.below(1'000);
  for (const DrillRow& drill : kDrills) {
    if (left < drill.per_1000) {
      swarm = draw_healthy_cluster(rng, drill.voters_min);
      swarm.drills.emplace(drill.name);
      drill.configure(rng, swarm);
      break;
    }
    left -= drill.per_1000;
  }
  return swarm;
}

void Drills::finish(World& world) {
  const Swarm& swarm = world.swarm();
  for (const DrillRow& drill : kDrills) {
    if (!swarm.drills.contains(drill.name) || world.violations().any()) continue;
    if (swarm.nodes < drill.voters_min &&
        excluded("corruption or removal with fewer than three voters"))
      continue;
    drill.run(world);
  }
}

}  // namespace lockstep::sim
