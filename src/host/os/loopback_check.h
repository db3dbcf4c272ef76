// Detects a listen address whose host name resolves to loopback. Debian's installer maps a
// machine's own name to 127.0.1.1, so a node that listens on that name is unreachable from other
// machines.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace lockstep::host {

// Returns a warning for the value of the flag -KIND-addr, unless it is "localhost", an IP address,
// or a name with another address. Blocks while the name is looked up.
std::optional<std::string> loopback_warning(std::string_view kind, const std::string& address);

}  // namespace lockstep::host
