// From flags to the node's options: which flag means which number.
#pragma once

#include <cstdint>
#include <string>

#include "api/handler.h"
#include "api/life/node_supervisor.h"
#include "host/config/flags.h"
#include "node/node.h"

namespace lockstep::host {

// What the ports turned out to be.
struct Advertised {
  std::string raft_addr;  // "host:port"
  std::string http_addr;  // "host:port"
};

// Log entries kept behind a snapshot, for slow followers.
std::uint64_t log_keep_entries(const Config& config);

// `seed` differs per start.
node::NodeOptions node_options(const Config& config, const Advertised& advertised,
                               std::uint64_t seed);

// `queue_name` goes into the replicated data, so no other write queue may ever have it.
api::NodeSupervisor::Options supervisor_options(const Config& config, const Advertised& advertised,
                                                const ClusterId& queue_name);

// As far as flags decide them.
api::HandlerOptions handler_options(const Config& config, const Advertised& advertised);

}  // namespace lockstep::host
