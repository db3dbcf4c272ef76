#include "base/host_port.h"

#include <charconv>

namespace lockstep {

Result<HostPort> parse_host_port(std::string_view text) {
  // Everything up to the last @ may be a password, which must not reach a log or a terminal.
  const std::size_t at = text.rfind('@');
  const bool has_login = at != std::string_view::npos;
  const auto bad = [&](std::string_view why) {
    const std::string shown = has_login ? "***" + std::string(text.substr(at)) : std::string(text);
    return fail(Errc::invalid, "address \"" + shown + "\": " + std::string(why));
  };
  if (has_login) return bad("must be host:port, without a user name or password");
  if (text.contains("://"))
    return bad("must be host:port, not a URL: leave out the scheme (such as http://) and any path");
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return bad("must be host:port");
  std::string_view host = text.substr(0, colon);
  const std::string_view digits = text.substr(colon + 1);
  if (host.size() >= 2 && host.front() == '[' && host.back() == ']') {
    host = host.substr(1, host.size() - 2);
  } else if (host.find(':') != std::string_view::npos) {
    return bad("an IPv6 host must be in brackets, as in [::1]:4001");
  }
  if (host.find_first_of("/[]@ ") != std::string_view::npos) return bad("must be host:port");
  unsigned port = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), port);
  if (digits.empty() || error != std::errc() || end != digits.data() + digits.size() ||
      port > 65535)
    return bad("the port must be a number from 0 to 65535");
  return HostPort{.host = std::string(host), .port = static_cast<std::uint16_t>(port)};
}

std::string to_string(const HostPort& address) {
  const bool v6 = address.host.find(':') != std::string::npos;
  return (v6 ? "[" + address.host + "]" : address.host) + ":" + std::to_string(address.port);
}

}  // namespace lockstep
