// What a node keeps on its disk beside the database, fitted to a small one: the log and the
// write-ahead file have their place in what the database leaves free (node/health/room.h), and must
// not need more than that. On a disk of some gigabytes nothing changes.
//
// Pure.
#pragma once

#include "env/disk.h"
#include "node/common/options.h"

namespace lockstep::node {

// Bounds the write-ahead file (NodeOptions::wal_bytes_max, at twice of which writes are refused),
// the length of the log's segments, and how many entries it keeps for slow followers. What was set
// smaller stays.
NodeOptions fitted_to(const env::Disk::Space& space, NodeOptions options);

}  // namespace lockstep::node
