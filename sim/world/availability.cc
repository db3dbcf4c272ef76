#include "sim/world/availability.h"

#include <array>
#include <initializer_list>
#include <iterator>

#include "sim/world/instruments/tables.h"
#include "sim/world/upgrades.h"

namespace lockstep::sim {
namespace {

template <class T>
T any_of_these(Rng& rng, std::initializer_list<T> values) {
  return *std::next(values.begin(), static_cast<std::ptrdiff_t>(rng.below(values.size())));
}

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
  node.durable_point_entries = any_of_these<std::uint64_t>(rng, {40, 40, 8'192});
  node.log_keep_entries = node.durable_point_entries * 5 / 4;
  node.wal_bytes_max = any_of_these<std::uint64_t>(rng, {256U << 10U, 512U << 10U, 256U << 20U});
  node.checkpoint_wal_bytes = any_of_these<std::uint64_t>(rng, {64U << 10U, 4U << 20U});
  node.cache_bytes_max = any_of_these<std::uint64_t>(rng, {4'000, 4U << 20U});
  node.raft.message_bytes_max = any_of_these<std::uint64_t>(rng, {32U << 10U, 512U << 10U});
  node.raft.inflight_bytes_max = 4 * node.raft.message_bytes_max;
  node.piece_bytes = any_of_these<std::uint64_t>(rng, {8U << 10U, 64U << 10U});
  node.image_piece_bytes = any_of_these(rng, {4U << 10U, 256U << 10U});
  if (rng.chance(1, 3)) node.scrub_interval = seconds(10);
  node.database.cache_pages = 4;
  node.database.overlay_pages = any_of_these<std::size_t>(rng, {3, 2'048});
  node.database.entry_pages = any_of_these<std::size_t>(rng, {3, 1'024});
  node.database.part_bytes = node.database.whole_bytes = swarm.answer_piece_bytes = 2'000;
  swarm.staged_piece_bytes = 3'000;
  node.streams.read_idle_timeout = seconds(3);
  node.streams.stream_idle_timeout = seconds(4);
  if (swarm.disturbed != Disturbed::client) return;
  node.streams.idle_timeout = any_of_these(rng, {300, 1'000, 5'000}) * milliseconds(1);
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
      any_of_these(rng, {nothing, client, client, follower, follower, follower, client, client,
                         client, leader, leader, leader, rolling_restart, rolling_restart});
  const bool needs_quorum = swarm.disturbed == follower || changes_leader(swarm);
  swarm.nodes = any_of_these<std::size_t>(rng, {needs_quorum ? 3U : 1U, 3, 3, 3, 3, 5});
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

// Half of the seeds with faults aim some. Most of those also vary tunables, so that a third of the
// seeds have neither.
void draw_aimed_faults(Rng rng, Swarm& swarm) {
  if (swarm.any_fault() && rng.chance(swarm.tunables.empty() ? 1 : 6, 8))
    swarm.aimed_faults_max = rng.between(6, 10);
}

}  // namespace

Swarm draw_seed_swarm(std::uint64_t seed) {
  Swarm swarm = draw_swarm(Rng(seed).derive("swarm"));
  Rng rng = Rng(seed).derive("availability");
  const bool is_taken = swarm.any_fault() ? rng.chance(1, 12) : rng.chance(2, 3);
  if (is_taken) return draw_availability_swarm(rng);
  draw_generated_programs(Rng(seed).derive("generated programs in use"), swarm);
  draw_versions(Rng(seed).derive("versions"), swarm);
  draw_tunables(Rng(seed).derive("tunables"), swarm);
  draw_aimed_faults(Rng(seed).derive("aimed faults in use"), swarm);
  return swarm;
}

std::string describe_availability(const Swarm& swarm) {
  constexpr std::array kTexts = {"",
                                 "\navailability: no fault",
                                 "\navailability: faults of one follower",
                                 "\navailability: faults of one client",
                                 "\navailability: loss of the leader",
                                 "\navailability: rolling restart behind a balancer"};
  const std::string text = kTexts.at(static_cast<std::size_t>(swarm.disturbed));
  if (swarm.applications == 0) return text;
  return text + ", " + std::to_string(swarm.applications) + " applications";
}

}  // namespace lockstep::sim
