// The manual's limits on how long one client or node may delay the others.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {

// docs/operations/resource-control.md: the wait for a WAL that has reached half of its limit.
inline constexpr Duration kWalDrainLimit = seconds(3);
// docs/guide/transactions.md: a follower stops while one of its transactions has the writer.
inline constexpr Duration kStoppedForwarderLimit = seconds(1);
// docs/guide/transactions.md: the idle limit after another transaction's stall, and at a stopping
// node.
inline constexpr Duration kShortIdleLimit = milliseconds(750);
// docs/guide/transactions.md: a request may fail once there has been no leader for this long.
inline constexpr Duration kLeaderlessLimit = seconds(5);
// docs/operations/cluster.md: a stopping leader waits this long for writes to pause.
inline constexpr Duration kStopQuietWait = milliseconds(500);
// docs/operations/resource-control.md: a disconnect rolls back a write of at least this age.
inline constexpr Duration kDisconnectLimit = milliseconds(100);
// docs/operations/cluster.md: the election timeouts until there is a new leader, and those that
// each split vote adds.
inline constexpr int kFailoverTimeouts = 4;
inline constexpr int kSplitVoteTimeouts = 2;
// docs/guide/transactions.md: the election timeouts for which a new leader may collect the open
// transactions before it admits a write.
inline constexpr int kTakeoverTimeouts = 1;
// A vote splits in less than a tenth of the elections, so this many in a row are no chance.
inline constexpr std::uint64_t kSplitVotesMax = 8;

// The most that a request takes if it waits for nothing but the healthy environment. It passes
// through, or queues behind, fewer than 60 messages, syncs and jobs, and 20 pauses of statements.
// The constant covers the node's timers: the restart of the WAL and the 50 ms sweeps.
inline Duration undisturbed_limit(const Swarm& swarm) {
  const Duration step = swarm.network.delay_max + swarm.disk_speed.sync_max +
                        swarm.lanes.start_delay_max + swarm.lanes.pause_max;
  return 60 * step + 20 * swarm.lanes.statement_pause_max + milliseconds(150);
}

// The longest pause of writes that the loss of the leader may cause.
inline Duration failover_limit(const Swarm& swarm, int split_votes) {
  return (kFailoverTimeouts + kTakeoverTimeouts + split_votes * kSplitVoteTimeouts) *
         swarm.node.raft.election_timeout;
}

}  // namespace lockstep::sim
