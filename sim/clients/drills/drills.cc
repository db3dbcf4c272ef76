#include "sim/clients/drills/drills.h"
#include <string>
#include "sim/clients/requests.h"
#include "sim/world/availability.h"
#include "sim/world/feature.h"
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

Swarm draw_drill_or_seed_swarm(std::uint64_t seed) {
  Swarm swarm = draw_seed_swarm(seed);
  if (swarm.kind() == SeedKind::service) return swarm;
  Rng rng = Rng(seed).derive("drill");
  std::uint64_t left = rng.below(1'000);
  for (const Feature& feature : all_features())
    for (const DrillRow& drill : feature.drills) {
      if (left < drill.per_1000) {
        swarm = draw_healthy_cluster(rng, drill.voters_min);
        swarm.drills.emplace(drill.name);
        if (drill.configure != nullptr) drill.configure(rng, swarm);
        return swarm;
      }
      left -= drill.per_1000;
    }
  return swarm;
}

}  // namespace

void vary_sizes(Rng& rng, Swarm& swarm) {
  swarm.node.log_keep_entries = one_of(rng, {0U, 2U, 20U, 10'240U});
  draw_tunables(rng.derive("tunables"), swarm);
  for (const TunableRow& row : tunable_rows())
    if (row.is_disruptive) swarm.tunables.erase(std::string(row.name));
}

void vary_buffers(const Rng& rng, Swarm& swarm) {
  Rng own = rng.derive("buffers");
  node::NodeOptions& node = swarm.node;
  if (own.chance(1, 3)) node.raft.message_bytes_max = 2'000;
  if (own.chance(1, 3)) node.cache_bytes_max = 200;
  if (own.chance(1, 3)) node.checkpoint_wal_bytes = 32U << 10U;
  if (own.chance(1, 3)) node.database.cache_pages = 20;
  if (own.chance(1, 3)) node.database.entry_pages = 2;
}

void vary_leader(const Rng& rng, Swarm& swarm) {
  if (swarm.nodes >= 3 && rng.derive("leader").chance(1, 2))
    swarm.drills.emplace("leader_change_drill");
}

void vary_voters(const Rng& rng, Swarm& swarm) {
  if (swarm.nodes >= 3 && rng.derive("voters").chance(1, 5)) swarm.nodes = 4;
  vary_leader(rng, swarm);
}

Swarm draw_sweep_swarm(std::uint64_t seed) {
  Swarm swarm = draw_drill_or_seed_swarm(seed);
  // In production a restarted member falls quiet after 15 s, which is longer than most of its lives
  // here. The other seeds keep it asking for 200 s.
  if (Rng(seed).derive("stranger search").chance(7, 8))
    swarm.node.unknown_peer_search_max = seconds(3);
  return swarm;
}

void run_drills(World& world) {
  const Swarm& swarm = world.swarm();
  for (const Feature& feature : all_features())
    for (const DrillRow& drill : feature.drills) {
      if (!swarm.drills.contains(drill.name) || world.violations().any()) continue;
      // With fewer than three voters, no quorum would be left to repair from.
      if (swarm.nodes < drill.voters_min &&
          excluded("corruption or removal with fewer than three voters"))
        continue;
      drill.run(world);
    }
}

}  // namespace lockstep::sim
