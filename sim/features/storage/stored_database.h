// Reads a database from a simulated disk without SQLite, and without the node's code for the WAL
// and for pages. It follows docs/reference/formats.md and SQLite's description of the WAL.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "sim/machine/disk/disk.h"
#include "storage/meta/manifest.h"

namespace lockstep::sim {

// The main file and the first `state.wal_frames` frames of the WAL must be pages whose hashes add
// up to `state.page_sum`. Returns what is wrong, or "". Precondition: the state has a page sum.
std::string stored_database_error(const SimDisk& disk, const storage::DurableState& state);

// The numbers of the main file's pages that no frame of the WAL replaces or cuts off.
std::set<std::uint64_t> pages_without_wal_frame(const SimDisk& disk);

}  // namespace lockstep::sim
