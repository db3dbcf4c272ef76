// Service seeds, which also demand that requests succeed in time.
#include "sim/features/features.h"
#include "sim/features/service/confined_faults.h"
#include "sim/features/service/probe.h"
#include "sim/machine/util/draws.h"
#include "sim/world/availability.h"
#include "sim/world/settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

void draw_healthy_machines(Rng& rng, Swarm& swarm) {
  swarm.network.delay_max = microseconds(rng.between(200, 2'000));
  swarm.network.in_order = rng.chance(2, 3);
  swarm.disk_speed.sync_max = microseconds(rng.between(100, 2'000));
  // These are the fewest workers that a server has.
  swarm.lanes.read_lanes = 2;
  swarm.lanes.long_read_lanes = 6;
  // Reads take time, and can wait for their clients, only if jobs can be preempted.
  swarm.lanes.pauses_per_1k = 1;
  swarm.lanes.read_pauses_per_1k = 500;
  swarm.lanes.statement_pause_max = milliseconds(4);
  // The probe turns the memory pressure off, which leaves the accounting.
  swarm.scarcity = {.step_bytes = 5'000, .light_bytes = 5'000};
}

// The sizes are scaled down together, so that a few seconds reach them.
void draw_scaled_limits(Rng& rng, Swarm& swarm) {
  node::NodeOptions& node = swarm.node;
  node.raft.election_timeout = milliseconds(rng.between(150, 500));
  node.raft.heartbeat_interval = node.raft.election_timeout / 6;
  node.apply_timeout = node::NodeOptions().apply_timeout;
  node.durable_point_entries = one_of<std::uint64_t>(rng, {40, 40, 8'192});
  node.log_keep_entries = node.durable_point_entries * 5 / 4;
  node.wal_bytes_max = one_of<std::uint64_t>(rng, {256U << 10U, 512U << 10U, 256U << 20U});
  node.checkpoint_wal_bytes = one_of<std::uint64_t>(rng, {64U << 10U, 4U << 20U});
  node.cache_bytes_max = one_of<std::uint64_t>(rng, {4'000, 4U << 20U});
  node.raft.message_bytes_max = one_of<std::uint64_t>(rng, {32U << 10U, 512U << 10U});
  node.raft.inflight_bytes_max = 4 * node.raft.message_bytes_max;
  node.piece_bytes = one_of<std::uint64_t>(rng, {8U << 10U, 64U << 10U});
  node.image_piece_bytes = one_of(rng, {4U << 10U, 256U << 10U});
  if (rng.chance(1, 3)) node.scrub_interval = seconds(10);
  node.database.cache_pages = 4;
  node.database.overlay_pages = one_of<std::size_t>(rng, {3, 2'048});
  node.database.entry_pages = one_of<std::size_t>(rng, {3, 1'024});
  node.database.part_bytes = node.database.whole_bytes = swarm.answer_piece_bytes = 2'000;
  swarm.staged_piece_bytes = 3'000;
  node.streams.read_idle_timeout = seconds(3);
  node.streams.stream_idle_timeout = seconds(4);
  if (swarm.disturbed != Disturbed::client) return;
  node.streams.idle_timeout = one_of(rng, {300, 1'000, 5'000}) * milliseconds(1);
  node.streams.total_timeout = node.streams.idle_timeout + seconds(1);
  node.write_timeout = seconds(2);
}

// The short timeouts that a faulty client is given would end the applications' transactions.
void draw_applications(Rng& rng, Swarm& swarm) {
  swarm.concurrent_transactions = rng.chance(1, 2);
  const bool has_them = changes_leader(swarm) || rng.chance(1, 2);
  if (has_them && swarm.disturbed != Disturbed::client) swarm.applications = rng.between(3, 5);
  if (swarm.disturbed == Disturbed::rolling_restart) swarm.life.shutdown_delay = kBalancerDelay;
}

// It starts from the defaults, so that no fault of an ordinary seed is left on.
Swarm draw_availability_swarm(Rng& rng) {
  using enum Disturbed;
  Swarm swarm = calm_swarm();
  swarm.asks_for_grounds = true;
  swarm.disturbed =
      one_of(rng, {nothing, client, client, follower, follower, follower, client, client, client,
                   leader, leader, leader, rolling_restart, rolling_restart});
  const bool needs_quorum = swarm.disturbed == follower || changes_leader(swarm);
  swarm.nodes = one_of<std::size_t>(rng, {needs_quorum ? 3U : 1U, 3, 3, 3, 3, 5});
  swarm.learner = rng.chance(1, 6) && swarm.nodes == 3;
  swarm.safety = seconds(swarm.disturbed == nothing ? 8 : 14);
  swarm.clients = rng.between(1, 2);
  swarm.think_max = seconds(2);
  swarm.changes.enabled = rng.chance(1, swarm.disturbed == client ? 4 : 12);
  draw_healthy_machines(rng, swarm);
  draw_scaled_limits(rng, swarm);
  draw_applications(rng, swarm);
  return swarm;
}

}  // namespace

Feature service_feature() {
  Feature feature{.name = "service"};
  feature.extend = [](const Rng& rng, Swarm& swarm) {
    Rng own = rng.derive("availability");
    if (swarm.any_fault() ? own.chance(1, 12) : own.chance(2, 3))
      swarm = draw_availability_swarm(own);
  };
  feature.declare = [](PlanSettings& settings, Swarm& s) {
    settings.number("availability", s.disturbed, 0, 5);
    settings.number("applications", s.applications, 0, 16);
  };
  feature.workloads = {
      {"availability_probe",
       [](std::uint64_t, const Swarm& swarm) { return swarm.disturbed != Disturbed::anything; },
       [](World& world, TimePoint until) { world.part<AvailabilityProbe>().start(until); }},
  };
  feature.disturb = [](World& world, PlanRecorder* recorder, TimePoint until) {
    world.part<ConfinedFaults>(recorder).start(until);
  };
  return feature;
}

}  // namespace lockstep::sim
