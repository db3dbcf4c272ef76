#include "client/resolver.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <unistd.h>

#include <chrono>
#include <cstring>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <thread>
#include <tuple>
#include <utility>

#include "base/time.h"
#include "client/confinement.h"
#include "client/platform.h"

namespace lockstep::client {
namespace {

// A lookup that takes longer has read the resolver's files by then, and goes on in the background.
constexpr Duration kEarlyLookupWait = seconds(1);

struct RememberedName {
  Surroundings surroundings;
  std::vector<SocketAddress> addresses;
};

// The map needs the platform's lock, and is never destroyed.
std::map<std::string, RememberedName>& remembered_names() {
  static auto& names = *new std::map<std::string, RememberedName>;
  return names;
}

// Returns the remembered addresses if the process has entered a chroot.
std::optional<std::vector<SocketAddress>> addresses_for_chroot(const std::string& name) {
  const SharedLock lock(system_platform());
  const auto found = remembered_names().find(name);
  if (found == remembered_names().end() || found->second.addresses.empty() ||
      !found->second.surroundings.has_other_root())
    return std::nullopt;
  return found->second.addresses;
}

void note_addresses(const std::string& name, const std::vector<SocketAddress>& addresses) {
  const SharedLock lock(system_platform());
  if (const auto found = remembered_names().find(name); found != remembered_names().end())
    found->second.addresses = addresses;
}

Result<std::vector<SocketAddress>> ask_resolver(const HostPort& address) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* list = nullptr;
  const int failed =
      ::getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &hints, &list);
  if (failed != 0)
    return fail(Errc::refused,
                "cannot resolve " + to_string(address) + ": " + ::gai_strerror(failed));
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owned(list, ::freeaddrinfo);
  std::vector<SocketAddress> addresses;
  for (const addrinfo* one = list; one != nullptr; one = one->ai_next) {
    SocketAddress& added = addresses.emplace_back();
    added.size = one->ai_addrlen;
    std::memcpy(&added.bytes, one->ai_addr, one->ai_addrlen);
  }
  return addresses;
}

// Without these files, glibc would wait for a name server on this machine.
bool has_resolver_files() {
  return ::access("/etc/hosts", F_OK) == 0 || ::access("/etc/resolv.conf", F_OK) == 0;
}

bool is_numeric_host(const std::string& host) {
  in6_addr unused{};
  return ::inet_pton(host.contains(':') ? AF_INET6 : AF_INET, host.c_str(), &unused) == 1;
}

// Each name has a thread, so that one whose name server is silent delays no other. A thread that
// has finished is joined, because some calls with which a daemon confines itself need a single one.
void resolve_early(const std::vector<HostPort>& addresses) {
  const auto deadline = std::chrono::steady_clock::now() + kEarlyLookupWait;
  std::vector<std::pair<std::future<void>, std::jthread>> lookups;
  try {
    for (const HostPort& address : addresses) {
      std::packaged_task<void()> lookup([address] { std::ignore = resolve(address); });
      std::future<void> end = lookup.get_future();
      lookups.emplace_back(std::move(end), std::jthread(std::move(lookup)));
    }
  } catch (const std::system_error&) {
    // Without threads, the other names are remembered when they are first used.
  }
  for (auto& [end, thread] : lookups)
    if (end.wait_until(deadline) != std::future_status::ready) thread.detach();
}

}  // namespace

Result<std::vector<SocketAddress>> resolve(const HostPort& address) {
  const std::string name = to_string(address);
  std::optional<std::vector<SocketAddress>> remembered = addresses_for_chroot(name);
  if (!remembered || has_resolver_files()) {
    Result<std::vector<SocketAddress>> found = ask_resolver(address);
    if (found) note_addresses(name, *found);
    if (found || !remembered) return found;
  }
  return *std::move(remembered);
}

void remember_for_chroot(std::span<const HostPort> addresses) {
  std::vector<HostPort> added;
  for (const HostPort& address : addresses) {
    if (is_numeric_host(address.host)) continue;
    const SharedLock lock(system_platform());
    if (remembered_names().try_emplace(to_string(address)).second) added.push_back(address);
  }
  if (!added.empty() && may_change_root()) resolve_early(added);
}

}  // namespace lockstep::client
