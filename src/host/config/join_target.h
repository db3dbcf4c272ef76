// One entry of -join: where to ask for membership, as the operator wrote it.
#pragma once

#include <string_view>

#include "base/result.h"
#include "host/os/address.h"

namespace lockstep::host {

struct JoinTarget {
  HostPort address;
  bool http = false;   // written with http:// or https://: certainly an HTTP address
  bool https = false;  // over TLS
};

// "host:port", "http://host[:port]", "https://host[:port]", with or without a slash at the end.
// Errc::invalid otherwise.
Result<JoinTarget> parse_join_target(std::string_view text);

}  // namespace lockstep::host
