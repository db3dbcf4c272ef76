// Finds the batches of a Raft log on a simulated disk, so that faults can be aimed at them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/machine/disk/disk.h"
#include "storage/log/log_format.h"

namespace lockstep::sim {

struct StoredBatch {
  std::string file;
  std::uint64_t offset = 0;
  storage::BatchHeader header;
  bool has_membership = false;
};

// Returns the batches whose headers are intact, in the order of the log.
std::vector<StoredBatch> stored_batches(const SimDisk& disk);

}  // namespace lockstep::sim
