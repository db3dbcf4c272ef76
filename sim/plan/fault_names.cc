#include "sim/plan/fault_names.h"

#include <algorithm>

namespace lockstep::sim {
namespace {

constexpr FaultNames kAllFaultNames[] = {
    // Processes.
    {.name = "kill"},
    {.name = "kill_leader"},
    {.name = "kill_follower"},
    {.name = "kill_all"},
    {.name = "kill_paused", .chaos = "kill-frozen"},
    {.name = "kill_in_request"},
    {.name = "crash_loop", .seed = "restart storm"},
    {.name = "crash_in_io", .seed = "crash during disk I/O", .chaos = "kill-at-point"},
    {.name = "crash_after_vote", .seed = "crash after vote"},
    {.name = "crash_after_ack", .seed = "crash after ack"},
    {.name = "crash_in_append", .seed = "crash during log append"},
    {.name = "crash_new_leader", .seed = "crash of a new leader"},
    {.name = "crash_new_member", .seed = "crash of a new member"},
    {.name = "power_loss", .seed = "power loss", .chaos = "power", .scenario = "power"},
    {.name = "power_loss_all", .seed = "power loss on all nodes", .chaos = "power-all"},
    {.name = "power_loss_in_io", .chaos = "power-at-point"},
    {.name = "stop", .chaos = "terminate"},
    {.name = "pause", .seed = "process pause", .chaos = "freeze", .scenario = "freeze"},
    {.name = "pause_leader", .seed = "leader pause", .chaos = "freeze-leader"},
    {.name = "pause_in_read", .seed = "pause during ReadIndex"},
    {.name = "slow_start", .seed = "slow start-up"},
    {.name = "stall", .seed = "stalled worker"},
    {.name = "stale_read"},
    {.name = "cpu_throttle", .chaos = "starve"},
    // Clients.
    {.name = "lose_request", .event = "drop_request"},
    {.name = "lose_response", .event = "drop_response"},
    {.name = "slow_clients"},
    {.name = "aborted_requests", .chaos = "half-clients"},
    {.name = "cancel_write"},
    // The network.
    {.name = "partition", .seed = "isolated node", .chaos = "isolate", .scenario = "isolate"},
    {.name = "partition_leader", .seed = "isolated leader", .chaos = "isolate-leader"},
    {.name = "partition_all", .chaos = "isolate-all"},
    {.name = "partition_random", .seed = "network partition"},
    {.name = "partition_bridge", .chaos = "bridge"},
    {.name = "partition_halves", .chaos = "halves"},
    {.name = "partition_ring", .chaos = "ring"},
    {.name = "block_inbound",
     .event = "link_cut",
     .chaos = "deaf",
     .alias = "partition-inbound",
     .scenario = "deaf"},
    {.name = "block_outbound",
     .event = "link_cut",
     .chaos = "mute",
     .alias = "partition-outbound",
     .scenario = "mute"},
    {.name = "block_inbound/block_outbound", .seed = "one-way partition"},
    {.name = "clog", .seed = "clogged link"},
    {.name = "link_down", .chaos = "unplug"},
    {.name = "slow_link"},
    {.name = "reset_connections", .chaos = "reset"},
    {.name = "packet_loss", .chaos = "loss"},
    {.name = "drop_messages", .chaos = "lost-messages", .scenario = "drop"},
    {.name = "duplicate_messages",
     .chaos = "double-messages",
     .alias = "duplicate",
     .scenario = "repeat"},
    {.name = "hold_messages", .chaos = "held-message", .scenario = "hold"},
    {.name = "delay_messages", .chaos = "late-messages", .alias = "delayed-messages"},
    {.name = "corrupt_messages", .chaos = "flipped-bits"},
    {.name = "foreign_messages", .seed = "messages from another cluster"},
    {.name = "change_address",
     .seed = "address change",
     .event = "address_change",
     .chaos = "new-port"},
    {.name = "change_address_all", .seed = "address change on all nodes"},
    {.name = "swap_address", .seed = "address swap with another cluster", .event = "address_swap"},
    // Disks.
    {.name = "slow_disk", .seed = "slow disk"},
    {.name = "slow_disk_all", .chaos = "slow-disks"},
    {.name = "hang_disk", .seed = "hung disk"},
    {.name = "disk_full", .seed = "full disk", .chaos = "full-disk"},
    {.name = "read_only_disk"},
    {.name = "fail_syncs", .seed = "failed sync"},
    {.name = "fail_writes", .seed = "failed write", .chaos = "failing-disk"},
    {.name = "fail_directory"},
    {.name = "corrupt",
     .seed = "bit rot",
     .event = "corruption",
     .chaos = "rot",
     .alias = "bit-rot"},
    {.name = "corrupt_file"},
    {.name = "lose_disk", .seed = "lost disk", .event = "disk_lost", .chaos = "lost-disk"},
    {.name = "lose_disk_in_bootstrap", .seed = "lost disk during bootstrap"},
    {.name = "save_disk"},
    {.name = "restore_disk",
     .seed = "disk rollback",
     .event = "disk_rollback",
     .chaos = "rolled-back-disk"},
    // Clocks.
    {.name = "clock_jump", .seed = "clock jump", .chaos = "clock-leap"},
    {.name = "clock_drift", .seed = "clock drift", .chaos = "clock-rate"},
    {.name = "clock_strobe"},
    {.name = "wall_clock_jump", .seed = "wall clock jump", .chaos = "clock-step"},
    // An operator's actions.
    {.name = "snapshot"},
    {.name = "snapshot_in_transfer", .seed = "snapshot during a snapshot transfer"},
    {.name = "transfer_leadership",
     .seed = "leadership transfer",
     .chaos = "hand-over",
     .alias = "leader-transfer"},
    {.name = "add_member", .chaos = "fourth-node", .alias = "add-node"},
    {.name = "remove_member", .chaos = "remove"},
    {.name = "demote"},
    {.name = "remove_member/demote", .seed = "membership change"},
    {.name = "restore_member"},
    {.name = "forced_recovery", .seed = "forced recovery"},
    {.name = "rolling_restart"},
    {.name = "swap_binary",
     .seed = "upgrade or downgrade",
     .event = "replace_binary",
     .chaos = "rolling-upgrade"},
    {.name = "raise_version", .seed = "cluster version raise"},
};

}  // namespace

std::span<const FaultNames> all_fault_names() {
  return kAllFaultNames;
}

FaultNames fault_names(std::string_view name) {
  for (const FaultNames& each : kAllFaultNames)
    if (each.name == name) return each;
  return {.name = name};
}

std::string_view current_fault_name(std::string_view given) {
  if (given.empty()) return given;
  for (const FaultNames& each : kAllFaultNames)
    if (given == each.chaos || given == each.alias || given == each.scenario ||
        (given.contains('-') && given == hyphenated(each.name)))
      return each.name;
  return given;
}

std::string hyphenated(std::string_view name) {
  std::string text(name);
  std::ranges::replace(text, '_', '-');
  return text;
}

}  // namespace lockstep::sim
