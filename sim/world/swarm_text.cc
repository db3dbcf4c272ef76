// A Swarm in words.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "sim/world/availability.h"
#include "sim/world/discovery.h"
#include "sim/world/feature.h"
#include "sim/world/instruments/tables.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {
namespace {

constexpr std::array<const char*, kActs> kActNames = {
    "write",
    "cas",
    "read",
    "read all keys",
    "increment",
    "transfer",
    "read bank",
    "insert random",
    "schema change",
    "transaction",
    "generated SQL",
    "queued write",
    "generated transaction",
    "interactive transaction",
    "interactive transfer",
};

std::string describe_tunables(const Swarm& swarm) {
  std::string text;
  for (const TunableRow& row : tunable_rows()) {
    const auto found = swarm.tunables.find(row.name);
    if (found == swarm.tunables.end()) continue;
    text += fmt::format("{}{} ", text.empty() ? "\ntunables: " : ", ", row.name);
    text += row.is_duration ? fmt::format("{} ms", static_cast<double>(found->second) / 1e6)
                            : std::to_string(found->second);
  }
  return text;
}

std::string describe_kind(const Swarm& swarm) {
  if (swarm.kind() == SeedKind::drill)
    return fmt::format("kind: drill; subjects: {}", fmt::join(swarm.drills, ", "));
  std::vector<std::string_view> subjects;
  for (const Feature& feature : all_features())
    if (feature.is_subject != nullptr && feature.is_subject(swarm))
      subjects.push_back(feature.name);
  return fmt::format("kind: {}; subjects: {}",
                     swarm.kind() == SeedKind::safety ? "safety" : "service",
                     fmt::join(subjects, ", "));
}

}  // namespace

const char* act_name(Act act) {
  return kActNames[static_cast<std::size_t>(act)];
}

std::string describe(const Swarm& swarm) {
  const auto ms = [](Duration d) { return d / microseconds(1) / 1000.0; };
  std::string faults;
  for (std::size_t i = 0; i < kFaults; ++i) {
    if (swarm.faults[i] == 0) continue;
    faults += faults.empty() ? "" : ", ";
    faults += fault_name(static_cast<Fault>(i));
    const auto fault = static_cast<Fault>(i);
    for (std::size_t k = 0; k < kRefusals; ++k) {
      const auto variant = static_cast<Refusal>(k);
      if (swarm.refusals.has(variant) && fault_of(variant) == fault)
        faults += fmt::format(" + {}", kRefusalNames[k]);
    }
    if (fault == Fault::bit_rot && swarm.loses_writes) faults += " + lost writes";
    if (fault == Fault::bit_rot && swarm.misplaces_writes) faults += " + misdirected writes";
    if (fault == Fault::power_loss && swarm.garbles_overwrites) faults += " + garbled sectors";
    if (fault == Fault::bit_rot && swarm.steady_power) faults += " (no power loss)";
    const bool damages = fault == Fault::bit_rot || fault == Fault::lost_disk;
    if (damages && swarm.damaged_max > 1) faults += " (up to two nodes)";
  }
  const api::ReapTimeouts& reap = swarm.life.reap;
  if (reap.voters + reap.read_replicas > Duration::zero())
    faults += fmt::format(", reaping after {} ms (read replicas {} ms)", ms(reap.voters),
                          ms(reap.read_replicas));
  if (swarm.life.shutdown_delay > Duration::zero())
    faults += fmt::format("{}shutdown delay {} ms", faults.empty() ? "none; " : ", ",
                          ms(swarm.life.shutdown_delay));
  if (swarm.scarcity) faults += ", memory pressure and slow clients";
  if (swarm.changes.failures_per_100 > 0) faults += ", webhook failures";
  if (swarm.aimed_faults_max > 0)
    faults += fmt::format("; up to {} aimed at moments", swarm.aimed_faults_max);
  if (swarm.has_calm) faults += "; one calm period";
  const node::NodeOptions& node = swarm.node;
  return fmt::format(
      "cluster: nodes {}{}{}, clients {}, keys {}, faults for {} s{}\n"
      "{}\n"
      "network: delay {} to {} ms; messages {:g}% lost, {:g}% duplicated, {:g}% late; {}{}{}\n"
      "timing: sync up to {} ms, {:g}% of disk operations preempted for up to {} ms, "
      "election timeout {} ms, heartbeat {} ms\n"
      "limits: message {} B, log segment {} B, batch {} entries or {} B, snapshot every {} "
      "entries, checkpoint at {} B of WAL, {} trailing log entries\n"
      "executor: overlay {} pages, entry {} B or {} pages, {}% slow writes that pause for up to {} "
      "ms, time limit {} ms\n"
      "faults (every {} ms, lasting up to {} ms): {}{}",
      swarm.nodes, swarm.learner ? " and a learner" : "",
      swarm.expect ? " (-bootstrap-expect)" : "", swarm.clients, swarm.keys,
      swarm.safety / seconds(1), swarm.faults_from_start ? ", also during bootstrap" : "",
      describe_kind(swarm), ms(swarm.network.delay_min), ms(swarm.network.delay_max),
      swarm.network.loss_per_10k / 100.0, swarm.network.double_per_10k / 100.0,
      swarm.network.straggler_per_10k / 100.0, swarm.network.in_order ? "in order" : "any order",
      swarm.network.bytes_per_second_max == 0
          ? ""
          : fmt::format(", bandwidth from {} B/s", swarm.network.bytes_per_second_min),
      swarm.network.round_trip_max == Duration::zero()
          ? ""
          : fmt::format(", round trips up to {} ms", ms(swarm.network.round_trip_max)),
      ms(swarm.disk_speed.sync_max), swarm.lanes.pauses_per_1k / 10.0, ms(swarm.lanes.pause_max),
      ms(node.raft.election_timeout), ms(node.raft.heartbeat_interval), node.raft.message_bytes_max,
      node.log.segment_bytes, node.batch_entries_max, node.batch_bytes_max,
      node.durable_point_entries, node.checkpoint_wal_bytes, node.log_keep_entries,
      node.database.overlay_pages, node.database.entry_bytes, node.database.entry_pages,
      swarm.slow_writes_per_100, ms(swarm.lanes.statement_pause_max), ms(node.write_timeout),
      ms(swarm.fault_interval), ms(swarm.fault_length_max), faults.empty() ? "none" : faults,
      describe_availability(swarm) + describe_discovery(swarm) +
          (swarm.archives ? "\narchive: on" : "") +
          (swarm.backups ? "\nautomatic backup: on" : "") +

          (swarm.concurrent_transactions ? "\nconcurrent transactions: on" : "") +
          (swarm.switches_transaction_mode ? "\ntransaction mode: switched during the run" : "") +
          (swarm.node.versions.max < wire::kReleaseVersions.max
               ? fmt::format("\ncluster version: {}", swarm.node.versions.max)
               : "") +
          describe_tunables(swarm));
}

}  // namespace lockstep::sim
