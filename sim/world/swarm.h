// Swarm: what one seed's world is like. Every option is drawn, absurdly small limits included,
// because a bug that needs a tiny segment and a slow disk together never shows under the average of
// both (Groce et al., "Swarm testing", 2012).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/request/write_queue.h"
#include "base/rng.h"
#include "node/node.h"
#include "sim/machine/machine.h"
#include "sim/machine/network.h"
#include "sim/plan/verbs.h"

namespace lockstep::sim {

// These two read the table in sim/faults/.
const char* fault_name(Fault fault);
unsigned fault_weight(Fault fault);
// That it comes with.
Fault fault_of(Refusal variant);

enum class Act : std::uint8_t {
  write,
  cas,
  read,
  read_many,
  increment,
  transfer,
  read_bank,
  insert_random,
  evolve,       // See is_generator_alias().
  transaction,  // sim/clients/transactions.h
  any,          // sim/clients/any_request.h
  queue,        // sim/clients/queued.h
  order,        // See is_generator_alias().
  // sim/clients/interactive/
  interactive_lists,
  interactive_bank,
  count_
};
inline bool is_read(Act act) {
  return act == Act::read || act == Act::read_many || act == Act::read_bank;
}
inline bool is_interactive(Act act) {
  return act == Act::interactive_lists || act == Act::interactive_bank;
}
inline constexpr std::size_t kActs = static_cast<std::size_t>(Act::count_);
const char* act_name(Act act);

enum class DiscoveryMode : std::uint8_t { none, dns, key };

// What the faults of a seed may hit. All but the first make an availability seed
// (sim/world/availability.h).
enum class Disturbed : std::uint8_t {
  anything,
  nothing,
  follower,
  client,
  leader,
  rolling_restart
};

// What a run may demand of the cluster. See docs/testing/simulator.md.
enum class SeedKind : std::uint8_t { safety, service, drill };

struct Swarm {
  Disturbed disturbed = Disturbed::anything;
  // See sim/world/discovery.h.
  struct Discovery {
    DiscoveryMode mode = DiscoveryMode::none;
    std::size_t expect = 0;  // -bootstrap-expect; it may be less than `nodes`.
    unsigned failures_per_100 = 0;
    bool partial = false;
    bool foreign = false;
    bool dead_record = false;
    bool starts_partitioned = false;
  } discovery;
  bool archives = false;  // See sim/features/archive/archive.h.
  bool backups = false;   // See sim/features/backup/backups.h.
  // See sim/features/admin/ and sim/features/admin/users.h.
  struct Admin {
    bool users = false;
    bool requests = false;
    bool imports = false;  // After the faults.
  } admin;
  api::LifeOptions life;
  std::set<std::string, std::less<>> drills;  // See sim/clients/drills/drills.h.
  // See sim/features/changes/changes.h.
  struct Changes {
    bool enabled = false;
    std::uint64_t retention_bytes = 256u << 20;
    std::size_t part_bytes = 256u << 10;
    unsigned failures_per_100 = 0;  // Of the webhook.
  } changes;
  std::size_t nodes = 3;  // voters
  bool learner = false;   // one more machine, which never votes
  bool expect = false;    // the voters found the cluster together, instead of joining the first
  std::size_t clients = 4;
  std::size_t keys = 4;
  Duration safety = seconds(20);   // how long faults happen
  bool faults_from_start = false;  // also while the cluster forms
  Duration fault_interval = seconds(2);
  Duration fault_length_max = seconds(3);
  Duration restart_max = seconds(1);
  std::array<unsigned, kFaults> faults{};  // weights
  [[nodiscard]] bool draws(Fault fault) const {
    return faults[static_cast<std::size_t>(fault)] > 0;
  }
  // The most faults that are aimed at moments in a run. See sim/faults/aim.h.
  std::size_t aimed_faults_max = 0;
  // Variants of faults that are drawn, each on a switch of its own. Rot makes blocks unreadable,
  // too; a full disk has no room for what does not grow; not a file's sync fails, but the folder.
  RefusalSet refusals;
  // Rot is a write that never came, or that went to the wrong place.
  bool loses_writes = true;
  bool misplaces_writes = true;
  bool garbles_overwrites = true;  // at a power loss
  // A power loss is a mere kill. Then a torn write never meets the other, rotten slot.
  bool steady_power = false;
  // So many machines may be damaged at a time.
  std::size_t damaged_max = 1;
  // Now and then what a node's database would be after a restart is compared with what it is.
  bool reopens = false;
  // Nobody forges frames or files, or takes the network's watch away, as dramas do: all that a node
  // does can be asked for its ground (sim/features/raft/conduct_oracle.h, power_oracle.h,
  // read_oracle.h).
  bool asks_for_grounds = false;
  // With that: copies of disks lose power in every new situation.
  bool tries_power_losses = false;
  // False switches off the oracles whose memory grows with the run (sim/apptest/app/session.h).
  bool keeps_history = true;
  // The "host:port" that each machine advertises for HTTP. Empty: "n1:4001" and so on.
  std::vector<std::string> http_addresses;
  std::array<unsigned, kActs> acts{};  // weights
  [[nodiscard]] bool draws(Act act) const { return acts[static_cast<std::size_t>(act)] > 0; }
  [[nodiscard]] bool has_lists() const {
    return draws(Act::transaction) || draws(Act::interactive_lists);
  }
  std::array<unsigned, 4> levels{};        // weights of read levels, weakest first
  Duration think_max = milliseconds(200);  // between two requests of a client
  Duration client_timeout = seconds(1);
  unsigned client_loss_per_10k = 50;
  // Now and then a write is so long that a slow network needs longer for it than an election waits.
  std::size_t long_write_bytes = 0;
  unsigned slow_writes_per_100 = 0;             // Of transfers and inserts (Task::rounds).
  std::size_t ballast_bytes = 0;                // of a row that the database has from its set-up on
  std::size_t answer_piece_bytes = 256u << 10;  // of a long answer
  // A file to load that is longer comes in pieces of this length.
  std::size_t staged_piece_bytes = 1u << 20;
  bool loads =
      false;  // See sim/features/loads/loader.h, dump_loader.h and sim/features/loads/last_load.h.
  // Idempotency keys expire within the run, and only sim/features/keys/key_sender.h sends any.
  bool expires_keys = false;
  bool hrana_clients = false;       // See sim/features/transactions/hrana_clients.h.
  bool generated_programs = false;  // See sim/features/sql/generated_programs.h.
  // These two are cluster settings. See sim/world/life/transaction_settings.h.
  bool concurrent_transactions = false;
  bool stream_foreign_keys = false;
  bool switches_transaction_mode = false;  // The Hrana workload turns concurrent mode on and off.
  std::size_t applications = 0;            // See sim/features/service/applications.h.
  bool has_calm = false;  // The faults pause once, until every node has made progress.
  api::WriteQueue::Options write_queue;  // its name is filled in per start
  std::int64_t drift_ppm_max = 0;

  SimNetwork::Options network;
  DiskSpeed disk_speed;
  SimLanes::Options lanes;
  Scarcity::Options scarcity;
  node::NodeOptions node;  // identity and seeds are filled in per start
  // The tunables that do not have their production values. See sim/world/instruments/tables.h.
  std::map<std::string, std::int64_t, std::less<>> tunables;

  [[nodiscard]] std::size_t machines() const { return nodes + (learner ? 1 : 0); }
  [[nodiscard]] SeedKind kind() const {
    if (!drills.empty()) return SeedKind::drill;
    return disturbed == Disturbed::anything ? SeedKind::safety : SeedKind::service;
  }
  unsigned& weight_of(Fault fault) { return faults[static_cast<std::size_t>(fault)]; }
  unsigned& weight_of(Act act) { return acts[static_cast<std::size_t>(act)]; }
  [[nodiscard]] bool any_fault() const;
  [[nodiscard]] std::string http_address(std::size_t machine) const {
    return http_addresses.empty() ? "n" + std::to_string(machine + 1) + ":4001"
                                  : http_addresses[machine];
  }
};

// The defaults of a scripted drama: three nodes, a fast and faultless world.
Swarm calm_swarm();
Swarm draw_swarm(Rng rng);
// Applies the limits that a swarm with Act::any needs.
void limit_generated_sql(Swarm& swarm);
// A few lines for people.
std::string describe(const Swarm& swarm);

}  // namespace lockstep::sim
