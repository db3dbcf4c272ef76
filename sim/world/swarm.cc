#include "sim/world/swarm.h"
#include "sim/machine/util/excluded.h"
#include "sim/world/discovery.h"

#include <algorithm>
#include <initializer_list>
#include <iterator>
#include <utility>

namespace lockstep::sim {
namespace {

template <class T>
T pick(Rng& rng, std::initializer_list<T> from) {
  return *std::next(from.begin(), static_cast<std::ptrdiff_t>(rng.below(from.size())));
}

Duration draw_between(Rng& rng, Duration low, Duration high) {
  return Duration(rng.between(static_cast<std::uint64_t>(low.count()),
                              static_cast<std::uint64_t>(high.count())));
}

void draw_faults(Rng rng, Swarm& swarm) {
  const auto style = rng.below(100);
  if (style < 5) return;  // Faultless: checks that the oracles keep quiet.
  const bool single = style < 20;
  const bool storm = style >= 90;
  const auto only = rng.below(kFaults);
  for (std::size_t i = 0; i < kFaults; ++i) {
    const bool on = rng.chance(3, 5);
    const bool taken = single ? i == only : on;
    swarm.faults[i] = taken ? fault_weight(static_cast<Fault>(i)) : 0;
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
  if (rotting + losing + founder + back > 0 &&
      excluded("forced recovery with a node that cannot be repaired"))
    recovery = 0;
  auto& moves = swarm.faults[static_cast<std::size_t>(Fault::move)];
  auto& all_move = swarm.faults[static_cast<std::size_t>(Fault::move_all)];
  auto& trades = swarm.faults[static_cast<std::size_t>(Fault::trade_address)];
  // A second cluster costs as much as the first.
  if (!rng.derive("neighbours").chance(1, 6)) trades = 0;
  if (swarm.nodes < 3 && excluded("foreign messages to a single-node cluster")) trades = 0;
  if (recovery > 0 && excluded("forced recovery with address changes"))
    moves = all_move = trades = 0;
  swarm.drift_ppm_max = pick<std::int64_t>(rng, {0, 100, 50'000});
}

void draw_variants(Rng rng, Swarm& swarm) {
  for (std::size_t i = 0; i < kRefusals; ++i) {
    const auto what = static_cast<Refusal>(i);
    if (rng.chance(1, fault_of(what) == Fault::full_disk ? 3 : 2)) swarm.refusals.add(what);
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
  network.delay_max = network.delay_min +
                      draw_between(rng, microseconds(100), pick(rng, {2, 2, 20}) * milliseconds(1));
  network.straggler_per_10k = pick(rng, {0u, 10u, 100u});
  network.straggler_max = pick(rng, {20, 200, 1'500}) * milliseconds(1);
  network.in_order = rng.chance(1, 3);
  if (!swarm.any_fault()) return;
  network.straggler_per_10k *= pick(rng, {1u, 1u, 20u});
  if (network.in_order && excluded("many late messages on ordered links"))
    network.straggler_per_10k = std::min(network.straggler_per_10k, 50u);
  network.loss_per_10k = pick(rng, {0u, 0u, 50u, 500u, 2000u});
  network.double_per_10k = pick(rng, {0u, 0u, 100u, 2000u});
  network.late_per_10k = pick(rng, {0u, 0u, 20u, 500u});
  swarm.client_loss_per_10k = pick(rng, {0u, 50u, 300u});
}

void draw_machine(Rng rng, Swarm& swarm) {
  swarm.disk_speed.sync_max =
      draw_between(rng, microseconds(100), pick(rng, {1, 5, 20}) * milliseconds(1));
  swarm.lanes.read_lanes = static_cast<unsigned>(rng.between(1, 3));
  swarm.lanes.start_delay_max =
      draw_between(rng, microseconds(1), pick(rng, {1, 1, 5}) * milliseconds(1));
  Rng pauses = rng.derive("pauses of jobs");
  swarm.lanes.pauses_per_1k = pick(pauses, {0u, 0u, 10u, 100u});
  swarm.lanes.pause_max = pick(pauses, {1, 10, 100}) * milliseconds(1);
  swarm.lanes.read_pauses_per_1k = pick(pauses, {0u, 300u});
}

void draw_node(Rng rng, Swarm& swarm) {
  node::NodeOptions& node = swarm.node;
  node.raft.election_timeout = draw_between(rng, milliseconds(120), milliseconds(500));
  node.raft.heartbeat_interval = node.raft.election_timeout / static_cast<int>(rng.between(4, 8));
  node.raft.message_bytes_max = pick<std::uint64_t>(rng, {200, 2'000, 512u << 10});
  node.raft.inflight_bytes_max = node.raft.message_bytes_max * pick<std::uint64_t>(rng, {1, 4, 16});
  node.log.segment_bytes = pick<std::uint64_t>(rng, {16u << 10, 32u << 10, 128u << 10});
  Rng hollow = rng.derive("hollow segments");
  node.log.long_batch_bytes = pick<std::uint64_t>(hollow, {4u << 10, 8u << 10, 128u << 10});
  node.log.portion_bytes = pick<std::uint64_t>(hollow, {4u << 10, 8u << 10, 256u << 10});
  node.batch_bytes_max = pick<std::uint64_t>(rng, {300, 4'000, 4u << 20});
  node.batch_entries_max = pick<std::uint64_t>(rng, {1, 4, 64, 1024});
  Rng gather = rng.derive("gathering followers");
  node.apply_gather = milliseconds(pick(gather, {0, 5, 40}));
  node.cache_bytes_max = pick<std::uint64_t>(rng, {200, 4'000, 16u << 20});
  node.pending_bytes_max = pick<std::uint64_t>(rng, {4'000, 1u << 20, 64u << 20});
  node.pending_reads_max = pick<std::uint64_t>(rng, {2, 1'000, 65'536});
  node.durable_point_entries = pick<std::uint64_t>(rng, {3, 10, 50, 8'192});
  node.checkpoint_wal_bytes = pick<std::uint64_t>(rng, {16u << 10, 128u << 10, 4u << 20});
  node.log_keep_entries = pick<std::uint64_t>(rng, {0, 2, 20, 10'240});
  node.image_piece_bytes = pick(rng, {4u << 10, 16u << 10, 256u << 10});
  node.wal_bytes_max = pick<std::uint64_t>(rng, {64u << 10, 1u << 20, 256u << 20});
  node.apply_timeout = draw_between(rng, milliseconds(500), seconds(4));
  node.database.cache_pages = pick(rng, {4, 20, 2'000});
  swarm.lanes.long_read_lanes = pick(rng, {1u, 2u});
  node.held_log_bytes_min = pick<std::uint64_t>(rng, {16u << 10, 256u << 20});
  node.database.part_bytes = pick<std::uint64_t>(rng, {1, 300, 64u << 10});
  node.database.whole_bytes = pick<std::uint64_t>(rng, {1, 1'000, 1u << 20});
  swarm.answer_piece_bytes = pick<std::size_t>(rng, {1, 100, 256u << 10});
}

// Small limits make spills and runs of entries common. A slow write lasts for a few pauses, which
// may be longer than a batch, the write time limit or a client's patience.
void draw_executor(Rng rng, Swarm& swarm) {
  sql::DatabaseOptions& database = swarm.node.database;
  database.overlay_pages = pick<std::size_t>(rng, {1, 3, 2'048});
  database.entry_bytes = pick<std::size_t>(rng, {100, 3'000, 512u << 10, 512u << 10});
  database.entry_pages = pick<std::size_t>(rng, {1, 3, 1'024, 1'024});
  swarm.slow_writes_per_100 = pick(rng, {0u, 20u, 80u});
  swarm.lanes.statement_pause_max = pick(rng, {1, 20, 150}) * milliseconds(1);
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
  swarm.network.round_trip_max = std::min<Duration>(pick(rng, {10, 60, 100}) * milliseconds(1),
                                                    swarm.node.raft.election_timeout / 3);
}

void draw_clients(Rng rng, Swarm& swarm) {
  swarm.clients = rng.between(1, 8);
  swarm.keys = rng.between(1, 5);
  swarm.think_max = draw_between(rng, milliseconds(20), milliseconds(600));
  swarm.client_timeout = draw_between(rng, milliseconds(300), seconds(3));
  constexpr std::array<unsigned, 8> kWeights = {30, 15, 40, 8, 8, 5, 4, 5};
  for (std::size_t i = 0; i < kWeights.size(); ++i) {
    const bool much = rng.chance(1, 4);
    const bool none = rng.chance(1, 6);
    swarm.acts[i] = none && i > 0 ? 0 : kWeights[i] * (much ? 3 : 1);
  }
  swarm.acts[static_cast<std::size_t>(Act::read)] += 10;
  swarm.levels = {3, 3, 6, 2};
  for (unsigned& level : swarm.levels) level *= pick(rng, {1u, 1u, 1u, 4u});
}

// A slow client needs jobs that pause, and a response in many pieces.
void draw_scarcity(Rng rng, Swarm& swarm) {
  if (!rng.chance(1, 10) || !swarm.any_fault()) return;
  const auto step = pick<std::uint64_t>(rng, {1, 50, 5'000});
  swarm.scarcity = {.step_bytes = step,
                    .light_bytes = pick<std::uint64_t>(rng, {step, 1u << 20, 1u << 20})};
  swarm.lanes.pauses_per_1k = std::max(swarm.lanes.pauses_per_1k, 1u);
  swarm.node.database.part_bytes = swarm.node.database.whole_bytes = 1;
  swarm.answer_piece_bytes = 1;
  swarm.think_max = std::min<Duration>(swarm.think_max, milliseconds(100));
}

// Three chunks of page sums (sql/checksum/sums_chunk.h), of which the middle one rests while the
// others change.
void draw_ballast(Rng rng, Swarm& swarm) {
  if (!rng.chance(1, 80) || swarm.draws(Act::any)) return;
  swarm.ballast_bytes = 4'300'000;
  if (!excluded("large databases with per-page faults")) return;
  swarm.safety = std::min<Duration>(swarm.safety, seconds(15));
  swarm.loads = swarm.reopens = swarm.tries_power_losses = false;
  swarm.lanes.pauses_per_1k = 0;
  swarm.node.image_piece_bytes = 256u << 10;
  swarm.node.database.entry_bytes = 512u << 10;
  swarm.node.database.entry_pages = 256;
}

// The limit includes the time to replicate a run, and must let the set-up through.
void draw_write_timeout(Rng rng, Swarm& swarm) {
  if (!rng.chance(1, 2) || swarm.ballast_bytes > 0 || swarm.long_write_bytes > 0) return;
  const sql::DatabaseOptions& database = swarm.node.database;
  const bool is_slow = database.entry_pages < 1'024 || database.entry_bytes < (512u << 10) ||
                       swarm.lanes.pauses_per_1k > 0;
  swarm.node.write_timeout = milliseconds(is_slow ? 1'500 : pick(rng, {100, 400}));
}

// The other workloads with keys count on them for longer.
void draw_key_expiry(Rng rng, Swarm& swarm) {
  const bool uses_keys = swarm.loads || swarm.draws(Act::order);
  if (!rng.chance(1, 6) || (uses_keys && excluded("short key retention with retries"))) return;
  swarm.expires_keys = true;
  swarm.node.database.keys = {.count_min = pick<std::int64_t>(rng, {2, 10}),
                              .count_max = pick<std::int64_t>(rng, {10, 40}),
                              .age_ms = pick<std::int64_t>(rng, {300, 3'000})};
}

void draw_stream_settings(Rng& rng, Swarm& swarm) {
  node::StreamOptions& streams = swarm.node.streams;
  streams.idle_timeout = pick(rng, {60, 200, 600}) * milliseconds(1);
  streams.total_timeout = pick(rng, {150, 300'000, 300'000}) * milliseconds(1);
  streams.read_idle_timeout = pick(rng, {100, 2'000}) * milliseconds(1);
  streams.stream_idle_timeout = pick(rng, {500, 3'000}) * milliseconds(1);
  streams.streams_max = pick<std::size_t>(rng, {4, 10'000, 10'000});
  streams.snapshots_max = pick<std::size_t>(rng, {2, 256, 256});
  streams.connections_max = pick<std::size_t>(rng, {1, 64});
  streams.recorded_bytes_max = pick<std::size_t>(rng, {100, 1u << 20, 1u << 20});
  Rng modes = rng.derive("modes");
  swarm.concurrent_transactions = modes.chance(1, 2);
  const bool knows_settings = swarm.hrana_clients || swarm.generated_programs;
  swarm.switches_transaction_mode = knows_settings && modes.chance(1, 5);
  swarm.stream_foreign_keys = knows_settings && modes.chance(1, 3);
  // The smallest limit lets no transaction be suspended, and this one only the short ones.
  if (streams.recorded_bytes_max == 100 && modes.chance(2, 3)) streams.recorded_bytes_max = 1'000;
}

void draw_interactive(Rng rng, Swarm& swarm) {
  // Generated SQL reads the whole schema, and its oracle does not follow the Hrana clients.
  swarm.hrana_clients = rng.chance(1, 3) && !swarm.draws(Act::any);
  if (swarm.hrana_clients) swarm.clients = std::min<std::size_t>(swarm.clients, 3);
  if (rng.chance(1, 12)) {
    swarm.acts[static_cast<std::size_t>(Act::interactive_lists)] = pick(rng, {40u, 150u});
    swarm.acts[static_cast<std::size_t>(Act::interactive_bank)] = pick(rng, {10u, 60u});
  } else if (!swarm.hrana_clients) {
    return;
  }
  draw_stream_settings(rng, swarm);
}

// The oracle's copy cannot follow all generated SQL, and large rows would make it slow.
void draw_changes(Rng rng, Swarm& swarm) {
  if (!rng.chance(1, 10) || swarm.draws(Act::any) || swarm.ballast_bytes > 0) return;
  swarm.changes.enabled = true;
  if (rng.chance(1, 4)) swarm.changes.retention_bytes = pick<std::uint64_t>(rng, {4'000, 40'000});
  swarm.changes.part_bytes = pick<std::size_t>(rng, {60, 2'000, 256u << 10});
  swarm.changes.failures_per_100 = pick<unsigned>(rng, {0, 20, 70});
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

void draw_generated_programs(Rng rng, Swarm& swarm) {
  // The first two run ANALYZE, after which the order of a statement's rows may differ from
  // SQLite's.
  const bool has_other_sql = swarm.draws(Act::any) || swarm.draws(Act::evolve) ||
                             swarm.hrana_clients || swarm.changes.enabled || swarm.expires_keys;
  if (has_other_sql || !rng.chance(3, 5)) return;
  swarm.generated_programs = true;
  swarm.clients = std::min<std::size_t>(swarm.clients, 3);
  swarm.node.database.foreign_keys = rng.chance(1, 2);
  draw_stream_settings(rng, swarm);
}

Swarm draw_swarm(Rng rng) {
  Swarm swarm = calm_swarm();
  Rng shape = rng.derive("shape");
  swarm.nodes = pick<std::size_t>(shape, {1, 3, 3, 3, 3, 3, 3, 5, 5, 5});
  const bool learner = shape.chance(1, 5);
  swarm.learner = learner && swarm.nodes > 1;
  swarm.safety = draw_between(shape, seconds(10), seconds(40));
  swarm.expect = rng.derive("expect").chance(1, 4) && swarm.nodes > 1;
  draw_faults(rng.derive("faults"), swarm);
  draw_discovery(rng.derive("discovery"), swarm);
  // Stream 10 selects none of the seeds that were saved for other injected bugs.
  swarm.archives = rng.derive("archive", 10).chance(1, 8);
  // Stream 372 is chosen for the same reason.
  swarm.backups = rng.derive("backups", 372).chance(1, 8);
  swarm.admin.users = rng.derive("users").chance(1, 8);
  swarm.admin.requests = swarm.admin.users || rng.derive("admin requests").chance(1, 8);
  // The recovery drill needs the workload's tables, which an import replaces.
  swarm.admin.imports = !swarm.backups && rng.derive("imports").chance(1, 8);
  Rng loads = rng.derive("loads");
  swarm.loads = loads.chance(1, 4);
  swarm.staged_piece_bytes = pick<std::size_t>(loads, {3'000, 10'000, 40'000});
  draw_variants(rng.derive("variants of disk faults"), swarm);
  draw_network(rng.derive("network"), swarm);
  draw_machine(rng.derive("machine"), swarm);
  draw_node(rng.derive("node"), swarm);
  draw_executor(rng.derive("executor"), swarm);
  draw_clients(rng.derive("clients"), swarm);
  draw_speed(rng.derive("speed"), swarm);
  draw_distances(rng.derive("distances"), swarm);
  Rng evolution = rng.derive("evolution");
  if (evolution.chance(1, 3)) swarm.acts[static_cast<std::size_t>(Act::evolve)] = 40;
  swarm.reopens = evolution.chance(1, 4);
  swarm.asks_for_grounds = true;
  swarm.tries_power_losses = rng.derive("power losses of copies").chance(1, 25);
  if (rng.derive("transactions").chance(1, 3)) {
    swarm.acts[static_cast<std::size_t>(Act::transaction)] = 25;
  }
  // Rarely, and not for long: each change of the schema has SQLite parse all of it again,
  // everywhere.
  if (rng.derive("any request").chance(1, 30)) {
    swarm.safety = std::min<Duration>(swarm.safety, seconds(12));
    swarm.acts[static_cast<std::size_t>(Act::any)] = 20;
    limit_generated_sql(swarm);
  }
  if (rng.derive("orders").chance(1, 12)) swarm.acts[static_cast<std::size_t>(Act::order)] = 60;
  swarm.node.database.foreign_keys =
      rng.derive("foreign keys").chance(1, 2) && (swarm.draws(Act::order) || swarm.draws(Act::any));
  if (Rng queue = rng.derive("queued writes"); queue.chance(1, 3)) {
    swarm.acts[static_cast<std::size_t>(Act::queue)] = 30;
    swarm.write_queue.capacity = pick<std::uint64_t>(queue, {1, 4, 1024});
    swarm.write_queue.batch_size = pick<std::uint64_t>(queue, {1, 3, 128});
    swarm.write_queue.timeout = pick(queue, {1, 50, 400}) * milliseconds(1);
    swarm.write_queue.transaction = queue.chance(1, 4);
    swarm.write_queue.bytes_max = pick<std::uint64_t>(queue, {1, 500, 64u << 20});
    swarm.write_queue.batch_bytes_max = pick<std::uint64_t>(queue, {1, 300, 1u << 20});
  }
  const bool jumps = rng.derive("terms").chance(1, 4);
  if (jumps || !excluded("randomized first terms in every run"))
    swarm.node.raft.first_term_jump_max = 1u << 16;
  if (Rng scrub = rng.derive("scrub"); scrub.chance(1, 3))
    swarm.node.scrub_interval = draw_between(scrub, seconds(10), seconds(40));
  draw_scarcity(rng.derive("scarcity"), swarm);
  draw_key_expiry(rng.derive("key expiry"), swarm);
  swarm.has_calm = swarm.any_fault() && rng.derive("calm").chance(1, 3);
  draw_ballast(rng.derive("ballast"), swarm);
  draw_write_timeout(rng.derive("write timeout"), swarm);
  draw_interactive(rng.derive("interactive transactions"), swarm);
  draw_changes(rng.derive("cdc"), swarm);
  draw_life(rng.derive("life cycle"), swarm);
  return swarm;
}

}  // namespace lockstep::sim
