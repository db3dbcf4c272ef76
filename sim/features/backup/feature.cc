// Automatic backups, and the recovery of a cluster from a backup or an archive.
#include <functional>
#include <initializer_list>
#include "sim/clients/drills/drills.h"
#include "sim/features/backup/archive_drills.h"
#include "sim/features/backup/backups.h"
#include "sim/features/backup/choice_drills.h"
#include "sim/features/backup/identity_drills.h"
#include "sim/features/backup/key_drill.h"
#include "sim/features/backup/restore_drills.h"
#include "sim/features/backup/settings_drill.h"
#include "sim/features/backup/undo_command_drill.h"
#include "sim/features/backup/upload_drills.h"
#include "sim/features/features.h"
#include "sim/world/settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {

namespace {

// These drills start clusters of their own.
void vary_side_clusters(Rng& rng, Swarm& swarm) {
  vary_sizes(rng, swarm);
  vary_buffers(rng, swarm);
  swarm.nodes = 1;
  swarm.learner = swarm.expect = false;
}

// The scenes rely on the timeouts of calm_swarm(), and compact the logs themselves.
node::NodeOptions side_node_options(const node::NodeOptions& drawn) {
  node::NodeOptions options = calm_swarm().node;
  options.raft.message_bytes_max = drawn.raft.message_bytes_max;
  options.cache_bytes_max = drawn.cache_bytes_max;
  options.checkpoint_wal_bytes = drawn.checkpoint_wal_bytes;
  options.database.cache_pages = drawn.database.cache_pages;
  options.database.entry_pages = drawn.database.entry_pages;
  return options;
}

void run_half_of(World& world, std::initializer_list<void (*)(const BackupSite&, Rng)> scenes) {
  SimStore store(world.queue(), world.trace(), world.rng().derive("drill store"), {});
  const BackupSite site{world.queue(), world.trace(), world.violations(), store,
                        side_node_options(world.swarm().node)};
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
                      run_restore_race_drill, run_old_disks_drill, run_repeated_term_drill,
                      run_settings_drill});
}

void run_identity_scenes(World& world) {
  run_half_of(world, {run_clone_drill, run_clone_drill, run_clone_drill, run_late_upload_drill,
                      run_forgotten_history_drill, run_damaged_record_drill});
}

void run_archive_scenes(World& world) {
  run_half_of(world, {run_staging_drill, run_backlog_drill, run_gap_drill, run_resumed_base_drill,
                      run_damage_drill, run_retention_drill, run_forked_history_drill,
                      run_restore_point_drill, run_undo_command_drill, run_undo_command_drill,
                      run_read_back_drill, run_settings_drill});
}

}  // namespace

Feature backup_feature() {
  Feature feature{.name = "backup"};
  feature.is_subject = [](const Swarm& swarm) { return swarm.backups; };
  feature.draw = [](const Rng& rng, Swarm& swarm) {
    swarm.backups = rng.derive("backups", 372).chance(1, 8);
  };
  feature.declare = [](PlanSettings& settings, Swarm& s) { settings.flag("backup", s.backups); };
  feature.tunables = {
#include "sim/features/backup/tunables.inc"
  };
  feature.drills = {
      {"backup_drill", 45, 1, vary_side_clusters, run_backup_scenes},
      {"archive_drill", 35, 1, vary_side_clusters, run_archive_scenes},
      {"identity_drill", 25, 1, vary_side_clusters, run_identity_scenes},
  };
  feature.attach = [](World& world) {
    if (!world.swarm().keeps_history) return;
    auto* const backups = &world.part<SimBackups>();
    world.on_node_options.listen(std::bind_front(&SimBackups::configure, backups));
    world.on_faults.listen(std::bind_front(&SimBackups::set_faulty, backups));
  };
  feature.finish = [](World& world) { world.part<SimBackups>().finish(); };
  return feature;
}

}  // namespace lockstep::sim
