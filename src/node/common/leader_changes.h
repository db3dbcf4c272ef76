// The count behind lockstep_leader_changes_total. A node that reopens its storage, to install a
// snapshot or for a repair, passes it to its next incarnation, so the counter restarts only with
// the process.
#pragma once

#include <cstdint>

#include "base/ids.h"

namespace lockstep::node {

struct LeaderChanges {
  std::uint64_t count = 0;  // The number of terms in which this node has known a leader.
  Term term;                // The newest of those terms.
};

}  // namespace lockstep::node
