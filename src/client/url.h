// Parses the address of a node as users give it: HOST, HOST:PORT, or a URL such as
// https://user:password@host:4001/prefix. No error from here contains a password.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/host_port.h"
#include "base/result.h"

namespace lockstep::client {

struct NodeUrl {
  std::optional<bool> https;  // It has no value if the address has no scheme.
  std::string credentials;    // "user:password" after percent-decoding, or "".
  HostPort address;
  std::string path;   // It has no trailing slash.
  std::string query;  // It has no leading question mark.
};

// Fails with Errc::invalid. `default_port` applies if the address has no port.
Result<NodeUrl> parse_node_url(std::string_view text, const std::string& default_port);

// A percent sign that two hexadecimal digits do not follow stays as it is.
std::string percent_decoded(std::string_view text);

// Splits a comma-separated list and drops empty entries. A comma in a URL's password is kept.
std::vector<std::string_view> split_node_list(std::string_view list);

// Returns `text` without what stands between its scheme and its last @.
std::string without_password(std::string_view text);

}  // namespace lockstep::client
