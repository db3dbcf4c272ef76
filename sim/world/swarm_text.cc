// A Swarm in words.
#include <fmt/format.h>

#include "sim/world/swarm.h"

namespace lockstep::sim {
namespace {

constexpr std::array<const char*, kFaults> kFaultNames = {
    "kill",
    "power loss",
    "power loss everywhere",
    "death in a job",
    "restart storm",
    "pause",
    "pause of the leader",
    "isolated leader",
    "isolated node",
    "split",
    "one-way cut",
    "clogged link",
    "slow disk",
    "clock jump",
    "clock drift",
    "wall clock jump",
    "failed sync",
    "crash after vote",
    "crash after ack",
    "crash in append",
    "crash of a new leader",
    "change of members",
    "bit rot",
    "lost disk",
    "full disk",
    "hung disk",
    "new address",
    "new addresses everywhere",
    "handover",
    "snapshot",
    "another cluster's frames",
    "recovery by a file",
    "lost disk of a founder",
    "crash of a new member",
    "pause in a read round",
    "snapshot during an image transfer",
    "failed write",
    "disk that goes back",
    "slow opening",
    "address of another cluster",
    "stalled lane",
};
constexpr std::array<const char*, kActs> kActNames = {
    "write",       "cas",          "read",          "read many", "increment",
    "transfer",    "read bank",    "insert random", "evolve",    "transaction",
    "any request", "queued write", "order",
};

}  // namespace

const char* fault_name(Fault fault) {
  return kFaultNames[static_cast<std::size_t>(fault)];
}

const char* act_name(Act act) {
  return kActNames[static_cast<std::size_t>(act)];
}

std::string describe(const Swarm& swarm) {
  const auto ms = [](Duration d) { return d / microseconds(1) / 1000.0; };
  std::string faults;
  for (std::size_t i = 0; i < kFaults; ++i) {
    if (swarm.faults[i] == 0) continue;
    faults += faults.empty() ? "" : ", ";
    faults += kFaultNames[i];
    const auto fault = static_cast<Fault>(i);
    for (std::size_t k = 0; k < kRefusals; ++k) {
      const auto variant = static_cast<Refusal>(k);
      if (swarm.refusals.has(variant) && fault_of(variant) == fault)
        faults += fmt::format(" + {}", kRefusalNames[k]);
    }
    if (fault == Fault::bit_rot && swarm.loses_writes) faults += " + lost writes";
    if (fault == Fault::bit_rot && swarm.misplaces_writes) faults += " + misplaced writes";
    if (fault == Fault::power_loss && swarm.garbles_overwrites) faults += " + garbage";
    if (fault == Fault::bit_rot && swarm.steady_power) faults += " at steady power";
    const bool damages = fault == Fault::bit_rot || fault == Fault::lost_disk;
    if (damages && swarm.damaged_max > 1) faults += " of two";
  }
  if (swarm.scarcity) faults += ", scarce memory and slow clients";
  const node::NodeOptions& node = swarm.node;
  return fmt::format(
      "nodes {}{}{}, clients {}, keys {}, faults for {} s{}\n"
      "network {} to {} ms, lost {}, doubled {}, stragglers {} of 10000, {}{}\n"
      "disk sync up to {} ms, jobs pause {} times in 1000 for up to {} ms, election after {} ms, "
      "heartbeat {} ms\n"
      "message {} B, segment {} B, batch {} entries {} B, durable point {} entries, checkpoint {} "
      "B, log keeps {}\n"
      "faults every {} ms for up to {} ms: {}",
      swarm.nodes, swarm.learner ? " and a learner" : "",
      swarm.expect ? " that expect each other" : "", swarm.clients, swarm.keys,
      swarm.safety / seconds(1), swarm.faults_from_start ? ", from the start" : "",
      ms(swarm.network.delay_min), ms(swarm.network.delay_max), swarm.network.loss_per_10k,
      swarm.network.double_per_10k, swarm.network.straggler_per_10k,
      swarm.network.in_order ? "in order" : "any order",
      swarm.network.bytes_per_second_max == 0
          ? ""
          : fmt::format(", from {} B/s", swarm.network.bytes_per_second_min),
      ms(swarm.disk_speed.sync_max), swarm.lanes.pauses_per_1k, ms(swarm.lanes.pause_max),
      ms(node.raft.election_timeout), ms(node.raft.heartbeat_interval), node.raft.message_bytes_max,
      node.log.segment_bytes, node.batch_entries_max, node.batch_bytes_max,
      node.durable_point_entries, node.checkpoint_wal_bytes, node.log_keep_entries,
      ms(swarm.fault_interval), ms(swarm.fault_length_max), faults.empty() ? "none" : faults);
}

}  // namespace lockstep::sim
