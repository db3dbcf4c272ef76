// Whether the files of a data folder belong together, and to this node: each may be sound, and yet
// of another node, another cluster or another time. Asked before anything is written.
#pragma once

#include "base/result.h"
#include "env/disk.h"
#include "node/common/options.h"
#include "storage/log/log_replay.h"
#include "storage/meta/manifest.h"

namespace lockstep::node {

struct OwnLog {
  storage::Replayed replayed;
  bool has_forgotten = false;  // promises; only a recovery goes on with such a node
};

// Only reads, before the first turn. `durable`: what the manifest names. Success: the log, for
// storage::RaftLog::open(). Errc::refused: they do not, and the text says what to do.
// Errc::corrupt: the log is damaged (node/health/repair.h). Errc::invalid: it has a newer
// format, or a cluster version that this binary does not support.
Result<OwnLog> read_log_that_belongs(env::Disk& disk, const NodeOptions& options,
                                     const storage::DurableState& durable);

// Errc::refused: the log ends before a database that stands at this index. Errc::corrupt: it begins
// behind it.
Status check_reach(const raft::Recovered& log, LogIndex durable);

}  // namespace lockstep::node
