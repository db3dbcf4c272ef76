#include "node/stream/owner/leader_wait.h"

#include "node/consensus/consensus.h"
#include "node/write/forwarder.h"

namespace lockstep::node {

bool can_reach_writer(const Streams::Parts& node) {
  return node.consensus.core().role() == raft::Role::leader ||
         node.consensus.cluster_version() >= wire::kAttemptsVersion;
}

bool may_wait_for_leader(const Streams::Parts& node) {
  return can_reach_writer(node) && !node.out_of_service() &&
         node.forwarder.leaderless_for() < kLeaderWait;
}

}  // namespace lockstep::node
