// The line that `systemctl status` shows for a node.
#pragma once

#include <string>

#include "api/life/node_supervisor.h"

namespace lockstep::host {

// Event-loop thread only.
std::string service_status(const api::NodeSupervisor& supervisor);

}  // namespace lockstep::host
