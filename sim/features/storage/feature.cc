// The Raft log, the database files, snapshots and repairs.
#include <algorithm>
#include "sim/clients/final/finale.h"
#include "sim/features/features.h"
#include "sim/features/storage/compaction_drill.h"
#include "sim/features/storage/idle_check.h"
#include "sim/features/storage/scrub_oracle.h"
#include "sim/features/storage/small_disk_drill.h"
#include "sim/features/storage/storage_watch.h"
#include "sim/machine/util/draws.h"
#include "sim/machine/util/excluded.h"
#include "sim/world/settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

// Three chunks of page sums (sql/checksum/sums_chunk.h), of which the middle one rests while the
// others change.
void draw_ballast(Rng rng, Swarm& swarm) {
  if (!rng.chance(1, 80) || swarm.draws(Act::any)) return;
  swarm.ballast_bytes = 4'300'000;
  // Preemption, restores and copies of disks would make a seed with such a row too slow.
  if (!excluded("large databases with per-page faults")) return;
  swarm.safety = std::min<Duration>(swarm.safety, seconds(15));
  swarm.loads = swarm.reopens = swarm.tries_power_losses = false;
  swarm.lanes.pauses_per_1k = 0;
  swarm.node.image_piece_bytes = 256U << 10U;
  swarm.node.database.entry_bytes = 512U << 10U;
  swarm.node.database.entry_pages = 256;
}

}  // namespace

Feature storage_feature() {
  Feature feature{.name = "storage"};
  feature.draw = [](const Rng& rng, Swarm& swarm) {
    swarm.tries_power_losses = rng.derive("power losses of copies").chance(1, 25);
    if (Rng scrub = rng.derive("scrub"); scrub.chance(1, 3))
      swarm.node.scrub_interval = draw_between(scrub, seconds(10), seconds(40));
    draw_ballast(rng.derive("ballast"), swarm);
  };
  feature.declare = [](PlanSettings& settings, Swarm& s) {
    settings.flag("check_reopening", s.reopens);
    settings.flag("check_power_loss", s.tries_power_losses);
    settings.number("segment_bytes", s.node.log.segment_bytes, 16 << 10, kSettingMax);
    settings.number("long_batch_bytes", s.node.log.long_batch_bytes, 4 << 10, kSettingMax);
    settings.number("portion_bytes", s.node.log.portion_bytes, 4 << 10, kSettingMax);
    settings.number("snapshot_entries", s.node.durable_point_entries, 1, kSettingMax);
    settings.number("snapshot_chunk_bytes", s.node.image_piece_bytes, 4 << 10, kSettingMax);
    settings.number("trailing_entries", s.node.log_keep_entries, 0, kSettingMax);
    settings.number("retained_log_bytes", s.node.held_log_bytes_min, 0, kSettingMax);
    settings.number("checkpoint_wal_bytes", s.node.checkpoint_wal_bytes, 4 << 10, kSettingMax);
    settings.number("wal_bytes", s.node.wal_bytes_max, 64 << 10, kSettingMax);
    settings.time("scrub_interval", s.node.scrub_interval);
    settings.number("ballast_bytes", s.ballast_bytes, 0, 64 << 20);
  };
  feature.tunables = {
#include "sim/features/storage/tunables.inc"
  };
  feature.tunables = mark_disruptive(feature.tunables, {"snapshot_sender_jobs"});
  feature.defences = {
#include "sim/features/storage/defences.inc"
  };
  feature.drills = {{"compaction_drill", 10, 3, configure_compaction_drill, run_compaction_drill},
                    {"small_disk_drill", 12, 3, configure_small_disk_drill, run_small_disk_drill}};
  feature.attach = [](World& world) {
    world.part<StorageWatch>();
    world.part<ScrubOracle>();
  };
  feature.recovered = [](World& world) {
    if (world.swarm().kind() != SeedKind::safety) return;
    check_all_answered(world);
    judge_idle_cluster(world);
  };
  feature.check = [](World& world, const Record&) {
    world.part<ScrubOracle>().scrub_damaged_copy();
  };
  feature.finish = [](World& world) {
    if (world.swarm().kind() != SeedKind::drill) judge_idle_cluster(world);
  };
  return feature;
}

}  // namespace lockstep::sim
