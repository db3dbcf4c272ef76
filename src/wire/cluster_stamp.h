// The cluster ID in a command that exports or loads a SQLite file (sql/backup/origin.h). With flag
// bit 5, it takes 16 bytes before the high half of the seed. The node that runs the command adds
// it, so it is never sent or stored.
#pragma once

#include <string>
#include <string_view>

#include "base/ids.h"

namespace lockstep::wire {

// Does nothing to other commands. Precondition: stamp_command() was called.
void stamp_cluster(std::string& command, ClusterId cluster);
// Nil if the command has none. Precondition: decode_command() accepts it.
ClusterId stamped_cluster(std::string_view command);

}  // namespace lockstep::wire
