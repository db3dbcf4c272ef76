// The line that `systemctl status` shows for a node.
#pragma once

#include <string>

namespace lockstep::host {

class NodeLife;

// Event-loop thread only.
std::string service_status(const NodeLife& life);

}  // namespace lockstep::host
