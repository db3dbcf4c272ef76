// Runs SQL on a copy of a simulated node's database, with plain SQLite. The copy holds what the
// node has written to its files, synced or not, so it works for a node that is down or paused.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "sim/machine/disk/disk.h"

namespace lockstep::sim {

// The main file with every committed frame of the WAL copied in, as a checkpoint would leave it.
std::string checkpointed_database(std::string main_file, std::string_view wal);

// Returns a line of column names and a line for each row, with "|" between the values. Fails with
// SQLite's message. Changes affect only the copy.
Result<std::string> query_replica(const SimDisk& disk, std::string_view sql);

}  // namespace lockstep::sim
