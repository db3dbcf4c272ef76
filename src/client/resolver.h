// Turns a host name into socket addresses, also after the process has entered a chroot that lacks
// the resolver's files. Any thread may call these functions.
#pragma once

#include <sys/socket.h>

#include <span>
#include <vector>

#include "base/host_port.h"
#include "base/result.h"

namespace lockstep::client {

struct SocketAddress {
  sockaddr_storage bytes{};
  socklen_t size = 0;
};

// Blocks for as long as the system's resolver does. Errc::refused: the name has no address.
Result<std::vector<SocketAddress>> resolve(const HostPort& address);

// Makes resolve() remember its last result for each of these names. It returns that result only if
// the process has entered a chroot since this call, and the name cannot be resolved there. Anywhere
// else, an old address could belong to another host by now.
//
// If the process may enter a chroot, this resolves the names at once, and waits up to a second for
// that. The caller must have blocked signals, because it starts threads.
void remember_for_chroot(std::span<const HostPort> addresses);

}  // namespace lockstep::client
