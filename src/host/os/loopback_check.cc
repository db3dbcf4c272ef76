#include "host/os/loopback_check.h"

#include <fmt/format.h>
#include <netdb.h>

#include <array>

#include "base/host_port.h"

namespace lockstep::host {

std::optional<std::string> loopback_warning(std::string_view kind, const std::string& address) {
  const auto parsed = parse_host_port(address);
  if (!parsed || parsed->host.empty() || parsed->host.contains("localhost")) return std::nullopt;
  // The listener, too, takes the first IPv4 address.
  addrinfo hints{};
  hints.ai_family = AF_INET;
  addrinfo* found = nullptr;
  if (::getaddrinfo(parsed->host.c_str(), nullptr, &hints, &found) != 0) return std::nullopt;
  std::array<char, NI_MAXHOST> text{};
  ::getnameinfo(found->ai_addr, found->ai_addrlen, text.data(), text.size(), nullptr, 0,
                NI_NUMERICHOST);
  ::freeaddrinfo(found);
  const std::string_view resolved = text.data();
  if (!resolved.starts_with("127.") || resolved == parsed->host) return std::nullopt;
  return fmt::format(
      "-{0}-addr {1} resolves to the loopback address {2}, which other machines cannot reach. Use "
      "-{0}-addr 0.0.0.0:{3} and -{0}-adv-addr {1}, or correct /etc/hosts",
      kind, address, resolved, parsed->port);
}

}  // namespace lockstep::host
