// What a server learns from its ports.
#pragma once

#include "host/server/host_status.h"
#include "host/server/node_options.h"

namespace lockstep::host {

class HttpPorts;
class Loop;
class NodeLinks;

// Returns the facts of /status that concern the ports and the event loop.
HostFacts port_facts(const Config& config, const Advertised& advertised, HttpPorts& http,
                     NodeLinks& links, const Loop& loop);

}  // namespace lockstep::host
