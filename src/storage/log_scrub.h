// Reading the log again, beside it: whether a batch still stands on the disk as it was written.
#pragma once

#include "base/result.h"
#include "env/disk.h"
#include "storage/log/log_map.h"

namespace lockstep::storage {

// Errc::corrupt: it does not, or its segment was dropped meanwhile, and its file perhaps written
// again: RaftLog::recheck() tells. Scrub lane.
Status check_batch(env::Disk& disk, const BatchPlace& place);

}  // namespace lockstep::storage
