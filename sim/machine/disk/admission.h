// Reads which admission to the cluster a simulated disk remembers.
#pragma once

#include "raft/position.h"
#include "sim/machine/disk/disk.h"
#include "storage/meta/at_rest.h"
#include "storage/meta/vote_file.h"

namespace lockstep::sim {

// Returns the entry that admitted the disk's node, or {0, 0} if the disk names none.
inline raft::Position admission_on(const SimDisk& disk) {
  SimDisk copy(Rng(1));
  copy.copy_from(disk, storage::VoteFile::kName);
  const auto vote = storage::look_at_vote(copy);
  return vote ? vote->since : raft::Position{};
}

}  // namespace lockstep::sim
