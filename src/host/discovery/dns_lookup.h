// Looks up the Raft addresses of a cluster with the C library's resolver. These functions block,
// and may run on any thread.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/host_port.h"
#include "base/result.h"
#include "host/config/discovery_config.h"

namespace lockstep::host {

// The name that is looked up: "_service._tcp.name" for SRV records.
std::string query_name(const DnsConfig& config);

// Returns sorted "ip:port" addresses. If a name has both IPv4 and IPv6 addresses, only those of the
// preferred family are used, because a node often listens on only one of them.
Result<std::vector<std::string>> look_up_cluster(const DnsConfig& config, bool prefers_ipv6);

// Returns the targets of the SRV records in a DNS response (RFC 2782).
Result<std::vector<HostPort>> parse_srv_response(std::span<const unsigned char> response);

}  // namespace lockstep::host
