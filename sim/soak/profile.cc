#include "sim/soak/profile.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>

#include "host/config/flags.h"

namespace lockstep::sim {
namespace {

using std::chrono::days;
using std::chrono::hours;

constexpr std::array kFocusNames = {"idempotency keys", "Raft log", "archive objects",
                                    "database size", "change log size"};

void draw_focus(AgeProfile& profile, Rng& rng, Duration length) {
  switch (profile.focus) {
    case AgeFocus::keys:
      profile.peak = {.writes = rng.between(11'000, 14'000), .clients = 32, .row_bytes = 20};
      return;
    case AgeFocus::log:
      profile.peak = {
          .writes = rng.between(7'000, 9'000), .clients = 1, .keyed_per_100 = 5, .row_bytes = 300};
      return;
    case AgeFocus::archive:
      profile.peak = {.writes = rng.between(2'200, 3'000),
                      .pause = milliseconds(1'200),
                      .keyed_per_100 = 50,
                      .row_bytes = 100};
      profile.peak_interval = days(11);
      return;
    case AgeFocus::database:
      profile.rows = static_cast<std::int64_t>(rng.between(2'500, 3'000));
      profile.peak = {.writes = 3'000, .clients = 8, .row_bytes = 4'000};
      // Each VACUUM adds the whole database to every log and to the archive.
      if (profile.vacuum_interval > Duration{}) profile.vacuum_interval = days(14);
      profile.peak_interval = days(28);
      profile.backup_interval = days(1);
      return;
    case AgeFocus::feed:
      // Each replica, backup and VACUUM would hold another 256 MiB.
      profile.nodes = 1;
      profile.rows = 16;
      profile.has_webhook = false;
      profile.backup_interval = profile.vacuum_interval = {};
      // The feed has each row twice, when it is inserted and when it is deleted.
      profile.peak = {.writes = 560, .clients = 2, .row_bytes = 256U << 10U, .has_zeros = true};
      profile.first_peak = length - std::min<Duration>(length, hours(30));
      return;
  }
}

}  // namespace

AgeProfile draw_age_profile(std::uint64_t seed, Duration length) {
  Rng rng = Rng(seed).derive("age profile");
  AgeProfile profile;
  profile.focus = static_cast<AgeFocus>(seed % kFocusNames.size());
  profile.nodes = rng.chance(1, 6) ? 1 : 3;
  profile.rows = static_cast<std::int64_t>(rng.between(100, 1'000));
  profile.row_bytes = rng.between(20, 1'000);
  profile.has_faults = rng.chance(4, 5);
  profile.has_webhook = rng.chance(1, 2);
  profile.backup_interval = hours(rng.chance(1, 2) ? 1 : 6);
  profile.vacuum_interval = days(rng.chance(1, 3) ? 0 : rng.between(3, 7));
  profile.optimize_interval = host::Config{}.auto_optimize_interval;
  profile.peak_interval = days(7);
  draw_focus(profile, rng, length);
  return profile;
}

Burst AgeProfile::draw_burst(Rng& rng) const {
  Burst burst;
  burst.writes = rng.between(20, 150);
  burst.clients = rng.between(1, 8);
  burst.pause = milliseconds(rng.below(200));
  burst.keyed_per_100 = static_cast<unsigned>(rng.between(30, 100));
  burst.row_bytes = row_bytes;
  return burst;
}

// A limit that has a flag comes from the flag's default. The server leaves all others as
// NodeOptions has them.
Swarm AgeProfile::swarm() const {
  const host::Config flags;
  Swarm swarm;
  swarm.nodes = nodes;
  swarm.keeps_history = false;
  swarm.network.straggler_per_10k = 0;
  swarm.client_loss_per_10k = 0;
  swarm.write_queue.capacity = flags.write_queue_capacity;
  swarm.write_queue.batch_size = flags.write_queue_batch_size;
  swarm.write_queue.timeout = flags.write_queue_timeout;
  swarm.life.snapshot_interval = flags.raft_snap_interval;
  node::NodeOptions& node = swarm.node;
  node.version = "sim";
  node.raft.election_timeout = flags.raft_election_timeout;
  node.durable_point_entries = flags.raft_snap;
  node.checkpoint_wal_bytes = flags.raft_snap_wal_size;
  node.wal_bytes_max = flags.db_wal_max_size;
  node.apply_timeout = flags.raft_apply_timeout;
  node.write_timeout = flags.write_timeout;
  node.streams.idle_timeout = flags.transaction_idle_timeout;
  node.streams.total_timeout = flags.transaction_timeout;
  node.scrub_interval = flags.scrub_interval;
  return swarm;
}

std::string AgeProfile::describe() const {
  const auto every = [](Duration interval) {
    return interval == Duration{} ? "never" : fmt::format("every {} h", interval / hours(1));
  };
  return fmt::format("ageing with a focus on {}: {} {}, {}, {}, backup {}, VACUUM {}",
                     kFocusNames.at(static_cast<std::size_t>(focus)), nodes,
                     nodes == 1 ? "node" : "nodes", has_faults ? "faults" : "no faults",
                     has_webhook ? "webhook" : "no webhook", every(backup_interval),
                     every(vacuum_interval));
}

}  // namespace lockstep::sim
