// What a server learns from its ports and from its data directory.
#pragma once

#include <optional>

#include "base/log.h"
#include "host/server/host_status.h"
#include "host/server/node_options.h"

namespace lockstep::host {

class HttpPorts;
class Loop;
class NodeLinks;

// Returns the facts of /status that concern the ports and the event loop.
HostFacts port_facts(const Config& config, const Advertised& advertised, HttpPorts& http,
                     NodeLinks& links, const Loop& loop);

// Returns and logs the members that raft/peers.json names, if there is such a file.
Result<std::optional<raft::Membership>> read_forced_recovery(const Config& config,
                                                             const Advertised& advertised,
                                                             LogSink& log);

}  // namespace lockstep::host
