// The identifiers of the steps of a plan, and of the faults that a seed draws.
#pragma once

#include <cstddef>
#include <cstdint>

namespace lockstep::sim {

// What a step does. Each fault has a FaultStep in sim/faults/, and the others a row in plan.cc.
enum class Verb : std::uint8_t {
  // Markers.
  ready,   // The cluster has formed and has its tables. Later steps move with this moment.
  calm,    // All faults are healed until every node has applied a new write.
  heal,    // All faults are healed for good, and the final checks begin.
  reseed,  // Delays and losses are drawn anew, and steps that still wait for an event are dropped.
  // These two hold up the later steps: until a node other than the former leader leads, and until a
  // node sends a message.
  await_leader,
  await_message,
  end,  // Ends all faults of one FaultGroup.
  // Faults.
  kill,
  power_loss,
  crash_in_io,
  pause,
  stop,
  slow_start,
  stall,
  partition,
  block_inbound,
  block_outbound,
  clog,
  drop_messages,
  duplicate_messages,
  hold_messages,
  foreign_messages,
  change_address,
  swap_address,
  slow_disk,
  hang_disk,
  disk_full,
  fail_syncs,
  fail_writes,
  fail_directory,
  corrupt,
  lose_disk,
  save_disk,
  restore_disk,
  clock_jump,
  clock_drift,
  wall_clock_jump,
  snapshot,
  transfer_leadership,
  remove_member,
  demote,
  restore_member,
  forced_recovery,
  swap_binary,
  raise_version,
  cancel_write,
  // A client that chooses its own requests, from now on and for a time.
  workload,
  // Client operations, in the order of Act (sim/world/swarm.h).
  write,
  cas,
  read,
  read_all,
  increment,
  transfer,
  read_bank,
  insert,
  schema_change,
  transaction,
  generated_sql,
  queued_write,
  generated_transaction,
  interactive_transaction,
  interactive_transfer,
  count_
};

// What the nemesis does. Reactions (crash_*) wait for a moment instead of drawing one.
enum class Fault : std::uint8_t {
  kill,               // a process ends
  power_loss,         // a machine loses power
  power_loss_all,     // all machines do, at once
  die_in_job,         // a process ends between two disk operations of one job
  restart_storm,      // the same machine, or whoever leads, is killed again and again
  pause,              // a process stops for a while
  pause_leader,       //
  isolate_leader,     // the leader is cut off; clients still reach it
  isolate_one,        //
  split,              // two sides
  one_way,            // one machine hears nobody, or nobody hears it
  clog,               // a link holds everything back for a while
  slow_disk,          // syncs take long
  clock_jump,         // monotonic time jumps forward
  clock_drift,        // monotonic time changes its rate
  wall_jump,          // wall time jumps
  failed_sync,        // a sync fails, and what it should have kept may be gone
  crash_after_vote,   // a machine that has just voted loses power
  crash_after_ack,    // a machine that has just acknowledged entries loses power
  crash_in_append,    // power is lost between the write of a log batch and its sync
  crash_new_leader,   // whoever wins an election is killed soon
  change_member,      // a member is removed, or no longer votes; later it is as before
  bit_rot,            // a bit of the log or the database flips while the machine is off
  lost_disk,          // a machine comes back with an empty disk, and is replaced
  full_disk,          // nothing can grow for a while
  hung_disk,          // what waits for a disk waits for ever, until somebody kills the process
  move,               // a machine comes back at another address
  move_all,           // all machines do, at once
  hand_over,          // the leader is asked to hand leadership over
  snapshot,           // a snapshot on demand, after which the log keeps nothing behind it
  strangers,          // frames of another cluster arrive, whose nodes have the same names
  recover,            // all are stopped, and go on by a file that names them (raft/peers.json)
  lost_founder,       // a disk is lost while the founders find each other
  crash_admitted,     // a machine that has just become a member loses power, or its disk is slow
  pause_in_round,     // the leader pauses just after it has begun a read round
  snapshot_in_fetch,  // one of both ends of an image transfer makes a snapshot
  failed_write,       // a write fails, and a part of it may be there
  roll_back,          // a disk becomes what it was some time ago
  slow_opening,       // a process needs long to open what is on its disk
  trade_address,      // a machine and one of a second cluster come back at each other's address
  stalled_lane,       // log, applier, images or reads stand still, and the rest of the node goes on
  replace_binary,     // a node is upgraded or downgraded (sim/world/upgrades.h)
  stop,               // SIGTERM to one node, to all at once, or to each in turn
  raise_version,      // the cluster version is raised, with or without a rolling upgrade first
  count_
};
inline constexpr std::size_t kFaults = static_cast<std::size_t>(Fault::count_);

}  // namespace lockstep::sim
