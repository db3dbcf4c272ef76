#include "host/discovery/dns_lookup.h"

#include <arpa/nameser.h>
#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>
#include <resolv.h>

#include <algorithm>
#include <array>
#include <memory>
#include <set>

namespace lockstep::host {
namespace {

Result<std::vector<std::string>> resolve_host(const HostPort& target, bool prefers_ipv6) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  if (const int error = ::getaddrinfo(target.host.c_str(), nullptr, &hints, &first); error != 0)
    return fail(Errc::not_found,
                fmt::format("the DNS lookup of {} failed: {}", target.host, ::gai_strerror(error)));
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(first, &::freeaddrinfo);
  std::vector<std::string> preferred;
  std::vector<std::string> others;
  for (const addrinfo* each = first; each != nullptr; each = each->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if (::getnameinfo(each->ai_addr, each->ai_addrlen, text.data(), text.size(), nullptr, 0,
                      NI_NUMERICHOST) != 0)
      continue;
    auto& list = (each->ai_family == AF_INET6) == prefers_ipv6 ? preferred : others;
    list.push_back(to_string(HostPort{text.data(), target.port}));
  }
  return preferred.empty() ? others : preferred;
}

Result<std::vector<HostPort>> query_srv(const std::string& name) {
  struct __res_state resolver{};
  if (::res_ninit(&resolver) != 0) return fail(Errc::io, "cannot read /etc/resolv.conf");
  std::vector<unsigned char> response(NS_MAXMSG);
  const int size = ::res_nsearch(&resolver, name.c_str(), ns_c_in, ns_t_srv, response.data(),
                                 static_cast<int>(response.size()));
  const bool is_absent = resolver.res_h_errno == HOST_NOT_FOUND || resolver.res_h_errno == NO_DATA;
  ::res_nclose(&resolver);
  if (size < 0)
    return fail(Errc::not_found,
                fmt::format("the DNS lookup of {} failed: {}", name,
                            is_absent ? "it has no SRV records" : "the DNS server gave no answer"));
  response.resize(std::min(response.size(), static_cast<std::size_t>(size)));
  return parse_srv_response(response);
}

}  // namespace

// The parser functions of libresolv are not in libc, which is all that the server links to.
Result<std::vector<HostPort>> parse_srv_response(std::span<const unsigned char> response) {
  const auto malformed = fail(Errc::corrupt, "the DNS server sent a malformed SRV response");
  if (response.size() < NS_HFIXEDSZ) return malformed;
  const auto number_at = [response](std::size_t at) {
    return static_cast<std::uint16_t>(response[at] << 8U | response[at + 1]);
  };
  const unsigned char* const end = response.data() + response.size();
  const unsigned questions = number_at(4);
  const unsigned answers = number_at(6);
  std::vector<HostPort> targets;
  std::size_t at = NS_HFIXEDSZ;
  for (unsigned record = 0; record < questions + answers; ++record) {
    const int name_size = ::dn_skipname(response.data() + at, end);
    if (name_size < 0) return malformed;
    const std::size_t fields = at + static_cast<std::size_t>(name_size);
    const std::size_t data = fields + (record < questions ? NS_QFIXEDSZ : NS_RRFIXEDSZ);
    if (data > response.size()) return malformed;
    at = data + (record < questions ? 0 : number_at(data - 2));
    if (at > response.size()) return malformed;
    if (record < questions || number_at(fields) != ns_t_srv) continue;
    // The data holds the priority, the weight and the port in two bytes each, and then the target.
    std::array<char, NS_MAXDNAME> target{};
    if (at - data < 7 ||
        ::dn_expand(response.data(), end, &response[data + 6], target.data(), NS_MAXDNAME) < 0)
      return malformed;
    // The target "." means that the service is not offered.
    if (target.front() != '\0') targets.push_back({target.data(), number_at(data + 4)});
  }
  return targets;
}

std::string query_name(const DnsConfig& config) {
  return config.service.empty() ? config.name
                                : fmt::format("_{}._tcp.{}", config.service, config.name);
}

Result<std::vector<std::string>> look_up_cluster(const DnsConfig& config, bool prefers_ipv6) {
  if (!config.fixed.empty()) return config.fixed;
  std::vector<HostPort> targets{{config.name, config.port}};
  if (!config.service.empty()) {
    TRY_ASSIGN(targets, query_srv(query_name(config)));
  }
  std::set<std::string> addresses;
  for (const HostPort& target : targets) {
    const auto resolved = resolve_host(target, prefers_ipv6);
    if (resolved) addresses.insert(resolved->begin(), resolved->end());
    if (!resolved && config.service.empty()) return resolved;
    // A target without an address counts as a node that does not reply. That delays a bootstrap,
    // but lets members find each other.
    if (!resolved) addresses.insert(to_string(target));
  }
  return std::vector(addresses.begin(), addresses.end());
}

}  // namespace lockstep::host
