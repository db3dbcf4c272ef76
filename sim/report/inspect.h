// The output of --at for one node: its Raft log and its files. Nothing here changes the run.
#pragma once

#include <cstddef>
#include <string>

#include "sim/world/world.h"

namespace lockstep::sim {

// What the node waits for, the leader's match indexes, the newest log entries with the SQL that
// they commit, and the files with their sizes. Of a node that is not running, only the files.
std::string inspect_node(World& world, std::size_t machine);

}  // namespace lockstep::sim
