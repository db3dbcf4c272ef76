// `lockstepd probe`: asks a node over HTTP whether it is well, for health checks where there is
// neither curl nor wget.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace lockstep::host {

// Arguments: a path (default /readyz) and an address (default `address`, of which a wildcard means
// this machine), in any order. In front of the address, or alone, may stand "user:password@", and
// before that "https://". Then -http-ca-cert, -http-cert and -http-key mean for this program what
// they mean for a node, each with its file; -insecure believes any certificate. A node that turns
// out to speak HTTPS is asked so, and believed without a CA file, if there is no password. Prints
// what the node answers. 0: with a status of 200 to 299; 1: with another one, or not within two
// seconds; 2: wrong arguments.
int run_health_probe(std::span<const std::string_view> arguments, const std::string& address);

}  // namespace lockstep::host
