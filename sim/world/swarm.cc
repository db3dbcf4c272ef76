#include "sim/world/swarm.h"
#include "sim/machine/util/draws.h"
#include "sim/machine/util/excluded.h"
#include "sim/world/discovery.h"
#include "sim/world/fault_draws.h"
#include "sim/world/feature.h"

#include <algorithm>
#include <array>
#include <utility>

namespace lockstep::sim {
namespace {

void draw_faults(Rng rng, Swarm& swarm) {
  const auto style = rng.below(100);
  if (style < 5) return;  // Faultless: checks that the oracles keep quiet.
  const bool single = style < 20;
  const bool storm = style >= 90;
  FaultDraws draws(rng.derive("enabled"));
  std::array<unsigned, kFaults> equal_weights{};
  equal_weights.fill(1);
  const Fault only = draws.choose(equal_weights);
  for (std::size_t i = 0; i < kFaults; ++i) {
    const auto fault = static_cast<Fault>(i);
    const bool taken = single ? fault == only : draws.of(fault).chance(3, 5);
    swarm.faults[i] = taken ? fault_weight(fault) : 0;
  }
  // A rotten machine is away until it has repaired itself from the others: only where two are left.
  const bool rot = rng.chance(2, 5);
  auto& changes = swarm.faults[static_cast<std::size_t>(Fault::change_member)];
  // A quarter of the seeds combine the kinds of damage with each other, with membership changes and
  // with faults during the bootstrap. The others keep them apart, which leaves each more room.
  const bool apart = !rng.derive("combined damage").chance(1, 4);
  if (rot && apart) changes = 0;
  if (swarm.nodes < 3 && excluded("corruption or removal with fewer than three voters"))
    changes = 0;
  auto& rotting = swarm.faults[static_cast<std::size_t>(Fault::bit_rot)];
  auto& losing = swarm.faults[static_cast<std::size_t>(Fault::lost_disk)];
  if (!rot) rotting = losing = 0;
  if (swarm.nodes < 3 && excluded("corruption or removal with fewer than three voters"))
    rotting = losing = 0;
  auto& neither = rng.chance(1, 2) ? rotting : losing;
  if (apart) neither = 0;
  swarm.fault_interval = storm ? draw_between(rng, milliseconds(150), milliseconds(500))
                               : draw_between(rng, milliseconds(500), seconds(3));
  swarm.fault_length_max = draw_between(rng, milliseconds(200), seconds(4));
  swarm.restart_max = draw_between(rng, milliseconds(20), seconds(2));
  swarm.faults_from_start = rng.chance(1, 4);
  if (apart && swarm.faults_from_start) rotting = losing = 0;
  auto& founder = swarm.faults[static_cast<std::size_t>(Fault::lost_founder)];
  if (!swarm.expect) founder = 0;
  if (swarm.nodes < 3 && excluded("corruption or removal with fewer than three voters"))
    founder = 0;
  if (apart && (swarm.faults_from_start || rotting + losing > 0)) founder = 0;
  if (apart && founder > 0) changes = 0;
  auto& back = swarm.faults[static_cast<std::size_t>(Fault::roll_back)];
  if (!rng.derive("disks that go back").chance(1, 2)) back = 0;
  if (swarm.nodes < 3 && excluded("corruption or removal with fewer than three voters")) back = 0;
  if (apart && (swarm.faults_from_start || rotting + losing + founder > 0)) back = 0;
  if (apart && back > 0) changes = 0;
  auto& recovery = swarm.faults[static_cast<std::size_t>(Fault::recover)];
  // The quorum of a forced recovery is every node in peers.json, so an operator would have to take
  // a node that cannot be repaired out of that file.
  if (rotting + losing + founder + back > 0 &&
      excluded("forced recovery with a node that cannot be repaired"))
    recovery = 0;
  auto& moves = swarm.faults[static_cast<std::size_t>(Fault::move)];
  auto& all_move = swarm.faults[static_cast<std::size_t>(Fault::move_all)];
  auto& trades = swarm.faults[static_cast<std::size_t>(Fault::trade_address)];
  // A second cluster costs as much as the first.
  if (!rng.derive("neighbours").chance(1, 6)) trades = 0;
  if (swarm.nodes < 3 && excluded("foreign messages to a single-node cluster")) trades = 0;
  // A recovery waits for the nodes at their listed addresses.
  if (recovery > 0 && excluded("forced recovery with address changes"))
    moves = all_move = trades = 0;
  swarm.drift_ppm_max = one_of<std::int64_t>(rng, {0, 100, 50'000});
}

void draw_variants(Rng rng, Swarm& swarm) {
  for (std::size_t i = 0; i < kRefusals; ++i) {
    const auto what = static_cast<Refusal>(i);
    if (rng.derive(kRefusalNames[i]).chance(1, fault_of(what) == Fault::full_disk ? 3 : 2))
      swarm.refusals.add(what);
  }
  swarm.loses_writes = rng.chance(2, 3);
  swarm.misplaces_writes = rng.chance(2, 3);
  swarm.garbles_overwrites = rng.chance(1, 2);
  swarm.steady_power = swarm.draws(Fault::bit_rot) && rng.chance(1, 4);
  if (swarm.nodes == 5 && rng.chance(1, 2)) swarm.damaged_max = 2;
}

void draw_network(Rng rng, Swarm& swarm) {
  auto& network = swarm.network;
  network.delay_min = draw_between(rng, microseconds(50), microseconds(500));
  network.delay_max = network.delay_min + draw_between(rng, microseconds(100),
                                                       one_of(rng, {2, 2, 20}) * milliseconds(1));
  network.straggler_per_10k = one_of(rng, {0u, 10u, 100u});
  network.straggler_max = one_of(rng, {20, 200, 1'500}) * milliseconds(1);
  network.in_order = rng.chance(1, 3);
  if (!swarm.any_fault()) return;
  network.straggler_per_10k *= one_of(rng, {1u, 1u, 20u});
  // On an ordered link a late message delays all later ones, so with many no election could
  // succeed.
  if (network.in_order && excluded("many late messages on ordered links"))
    network.straggler_per_10k = std::min(network.straggler_per_10k, 50u);
  network.loss_per_10k = one_of(rng, {0u, 0u, 50u, 500u, 2000u});
  network.double_per_10k = one_of(rng, {0u, 0u, 100u, 2000u});
  network.late_per_10k = one_of(rng, {0u, 0u, 20u, 500u});
  swarm.client_loss_per_10k = one_of(rng, {0u, 50u, 300u});
}

void draw_machine(Rng rng, Swarm& swarm) {
  swarm.disk_speed.sync_max =
      draw_between(rng, microseconds(100), one_of(rng, {1, 5, 20}) * milliseconds(1));
  swarm.lanes.read_lanes = static_cast<unsigned>(rng.between(1, 3));
  swarm.lanes.start_delay_max =
      draw_between(rng, microseconds(1), one_of(rng, {1, 1, 5}) * milliseconds(1));
  Rng pauses = rng.derive("pauses of jobs");
  swarm.lanes.pauses_per_1k = one_of(pauses, {0u, 0u, 10u, 100u});
  swarm.lanes.pause_max = one_of(pauses, {1, 10, 100}) * milliseconds(1);
  swarm.lanes.read_pauses_per_1k = one_of(pauses, {0u, 300u});
  swarm.lanes.overflow_read_lanes = one_of(pauses, {0u, 0u, 2u});
}

void draw_node(Rng rng, Swarm& swarm) {
  node::NodeOptions& node = swarm.node;
  node.raft.election_timeout = draw_between(rng, milliseconds(120), milliseconds(500));
  node.raft.heartbeat_interval = node.raft.election_timeout / static_cast<int>(rng.between(4, 8));
  node.raft.message_bytes_max = one_of<std::uint64_t>(rng, {200, 2'000, 512u << 10});
  node.raft.inflight_bytes_max =
      node.raft.message_bytes_max * one_of<std::uint64_t>(rng, {1, 4, 16});
  node.log.segment_bytes = one_of<std::uint64_t>(rng, {16u << 10, 32u << 10, 128u << 10});
  Rng hollow = rng.derive("hollow segments");
  node.log.long_batch_bytes = one_of<std::uint64_t>(hollow, {4u << 10, 8u << 10, 128u << 10});
  node.log.portion_bytes = one_of<std::uint64_t>(hollow, {4u << 10, 8u << 10, 256u << 10});
  node.batch_bytes_max = one_of<std::uint64_t>(rng, {300, 4'000, 4u << 20});
  node.batch_entries_max = one_of<std::uint64_t>(rng, {1, 4, 64, 1024});
  Rng gather = rng.derive("gathering followers");
  node.apply_gather = milliseconds(one_of(gather, {0, 5, 40}));
  node.cache_bytes_max = one_of<std::uint64_t>(rng, {200, 4'000, 16u << 20});
  node.pending_bytes_max = one_of<std::uint64_t>(rng, {4'000, 1u << 20, 64u << 20});
  node.pending_reads_max = one_of<std::uint64_t>(rng, {2, 1'000, 65'536});
  node.durable_point_entries = one_of<std::uint64_t>(rng, {3, 10, 50, 8'192});
  node.checkpoint_wal_bytes = one_of<std::uint64_t>(rng, {16u << 10, 128u << 10, 4u << 20});
  node.log_keep_entries = one_of<std::uint64_t>(rng, {0, 2, 20, 10'240});
  node.image_piece_bytes = one_of(rng, {4u << 10, 16u << 10, 256u << 10});
  node.wal_bytes_max = one_of<std::uint64_t>(rng, {64u << 10, 1u << 20, 256u << 20});
  node.apply_timeout = draw_between(rng, milliseconds(500), seconds(4));
  node.database.cache_pages = one_of(rng, {4, 20, 2'000});
  swarm.lanes.long_read_lanes = one_of(rng, {1u, 2u});
  node.held_log_bytes_min = one_of<std::uint64_t>(rng, {16u << 10, 256u << 20});
  node.database.part_bytes = one_of<std::uint64_t>(rng, {1, 300, 64u << 10});
  node.database.whole_bytes = one_of<std::uint64_t>(rng, {1, 1'000, 1u << 20});
  swarm.answer_piece_bytes = one_of<std::size_t>(rng, {1, 100, 256u << 10});
}

// Links that carry less in an election timeout than a row may be long, and pieces that fit.
void draw_speed(Rng rng, Swarm& swarm) {
  if (!rng.chance(1, 6)) return;
  auto& network = swarm.network;
  network.bytes_per_second_min = rng.between(50'000, 200'000);
  network.bytes_per_second_max = network.bytes_per_second_min * rng.between(1, 4);
  const auto timeout_ms =
      static_cast<std::uint64_t>(swarm.node.raft.election_timeout / milliseconds(1));
  const std::uint64_t carried = network.bytes_per_second_min * timeout_ms / 1'000;
  swarm.node.piece_bytes = carried / 20;
  swarm.node.image_piece_bytes = std::min(swarm.node.image_piece_bytes, 16u << 10);
  swarm.long_write_bytes = carried * 2;
}

// An election takes two round trips, so the nodes are no farther apart than their timeouts allow.
void draw_distances(Rng rng, Swarm& swarm) {
  if (!rng.chance(1, 6)) return;
  swarm.network.round_trip_max = std::min<Duration>(one_of(rng, {10, 60, 100}) * milliseconds(1),
                                                    swarm.node.raft.election_timeout / 3);
}

}  // namespace

Fault fault_of(Refusal variant) {
  if (variant == Refusal::read) return Fault::bit_rot;
  return variant <= Refusal::full_sync_dir ? Fault::full_disk : Fault::failed_sync;
}

bool Swarm::any_fault() const {
  for (const unsigned weight : faults) {
    if (weight > 0) return true;
  }
  return false;
}

Swarm calm_swarm() {
  Swarm swarm;
  swarm.network.straggler_per_10k = 0;
  swarm.client_loss_per_10k = 0;
  swarm.acts = {30, 15, 40, 8, 8, 5, 4, 5, 0, 0};
  swarm.levels = {1, 1, 2, 1};
  swarm.node.version = "sim";
  swarm.node.join_attempts = 1'000;
  swarm.node.join_interval = milliseconds(200);
  swarm.node.expect.patience = seconds(1'000);
  swarm.node.raft.election_timeout = milliseconds(300);
  swarm.node.raft.heartbeat_interval = milliseconds(50);
  swarm.node.log.segment_bytes = 64u << 10;
  swarm.node.apply_timeout = seconds(3);
  swarm.node.hash_mark = 16;  // a run has some hundred entries
  return swarm;
}

void limit_generated_sql(Swarm& swarm) {
  // Some statements of the grammar are endless. These bounds are the cluster's, and all tables
  // have them.
  swarm.node.database.limits.steps_max = swarm.node.database.limits.write_steps_max = 600'000;
  swarm.lanes.statement_pause_max = milliseconds(1);
  swarm.node.database.step_limit = 3'000;
}

Swarm draw_swarm(Rng rng) {
  Swarm swarm = calm_swarm();
  Rng shape = rng.derive("shape");
  swarm.nodes = one_of<std::size_t>(shape, {1, 3, 3, 3, 3, 3, 3, 5, 5, 5});
  const bool learner = shape.chance(1, 5);
  swarm.learner = learner && swarm.nodes > 1;
  swarm.safety = draw_between(shape, seconds(10), seconds(40));
  swarm.expect = rng.derive("expect").chance(1, 4) && swarm.nodes > 1;
  draw_faults(rng.derive("faults"), swarm);
  draw_discovery(rng.derive("discovery"), swarm);
  draw_variants(rng.derive("variants of disk faults"), swarm);
  draw_network(rng.derive("network"), swarm);
  draw_machine(rng.derive("machine"), swarm);
  draw_node(rng.derive("node"), swarm);
  draw_speed(rng.derive("speed"), swarm);
  draw_distances(rng.derive("distances"), swarm);
  swarm.asks_for_grounds = true;
  swarm.has_calm = swarm.any_fault() && rng.derive("calm").chance(1, 3);
  for (const auto pass : {&Feature::draw, &Feature::adapt})
    for (const Feature& feature : all_features())
      if (feature.*pass != nullptr) (feature.*pass)(rng, swarm);
  return swarm;
}

}  // namespace lockstep::sim
