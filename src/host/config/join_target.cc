#include "host/config/join_target.h"

#include <string>

namespace lockstep::host {

Result<JoinTarget> parse_join_target(std::string_view text) {
  const std::string_view given = text;
  const bool https = text.starts_with("https://");
  const bool http = https || text.starts_with("http://");
  if (http) text.remove_prefix(text.find("//") + 2);
  while (text.ends_with('/')) text.remove_suffix(1);
  // A URL may leave out the port that its scheme stands for.
  std::string address(text);
  if (http && (text.ends_with(']') || !text.contains(':'))) address += https ? ":443" : ":80";
  auto parsed = parse_host_port(address);
  if (!parsed) return std::unexpected(std::move(parsed).error());
  if (is_wildcard(*parsed) || parsed->port == 0)
    return fail(Errc::invalid,
                std::string(given) + " is not an address that this node can connect to");
  return JoinTarget{.address = *parsed, .http = http, .https = https};
}

}  // namespace lockstep::host
