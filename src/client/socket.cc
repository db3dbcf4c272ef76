#include "client/socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <limits>
#include <string>
#include <vector>

#include "client/resolver.h"
#include "client/waiter.h"

namespace lockstep::client {
namespace {

int poll_limit(Duration silence) {
  if (silence <= Duration{}) return -1;
  const auto ms = std::chrono::ceil<milliseconds>(silence).count();
  return static_cast<int>(std::min<std::int64_t>(ms, std::numeric_limits<int>::max()));
}

// A signal does not restart the time, which a profiler's timer would otherwise keep from ending.
int poll_through_signals(std::array<pollfd, 2>& entries, Duration silence) {
  const auto start = std::chrono::steady_clock::now();
  for (Duration left = silence;;) {
    Waiter* const waiter = Waiter::current();
    const int found = waiter != nullptr ? waiter->poll(entries, poll_limit(left))
                                        : ::poll(entries.data(), entries.size(), poll_limit(left));
    if (found >= 0 || errno != EINTR) return found;
    if (silence <= Duration{}) continue;
    left = silence - (std::chrono::steady_clock::now() - start);
    if (left <= Duration{}) return 0;
  }
}

// Errc::refused: `why` nobody answered there.
Status connect_one(const Socket& socket, const SocketAddress& place, const Patience& patience) {
  const auto* const address = reinterpret_cast<const sockaddr*>(&place.bytes);
  if (::connect(socket.descriptor(), address, place.size) == 0) return {};
  if (errno != EINPROGRESS) return fail(Errc::refused, std::strerror(errno));
  const auto ready = socket.wait(POLLOUT, patience);
  if (!ready) return fail(Errc::refused, ready.error().text);
  int error = 0;
  socklen_t size = sizeof error;
  if (::getsockopt(socket.descriptor(), SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
  if (error != 0) return fail(Errc::refused, std::strerror(error));
  return {};
}

}  // namespace

Result<short> Socket::wait(short events, const Patience& patience) const {
  Waiter* const waiter = Waiter::current();
  if (waiter != nullptr) waiter->sockets.push_back(descriptor_.id());
  Result<short> ready = wait_for(descriptor(), events, patience);
  if (waiter != nullptr) waiter->sockets.pop_back();
  if (!is_current()) return fail(Errc::io, "the program closed the socket");
  return ready;
}

Result<short> wait_for(int descriptor, short events, const Patience& patience) {
  std::array<pollfd, 2> entries{{{descriptor, events, 0}, {patience.stop, POLLIN, 0}}};
  int found = 0;
  do {
    found = poll_through_signals(entries, patience.silence);
  } while (found == 0 && patience.waits_longer && patience.waits_longer());
  if (found < 0) return fail(Errc::io, std::string("poll: ") + std::strerror(errno));
  if (found == 0)
    return fail(Errc::timeout,
                "timed out after " + std::to_string(poll_limit(patience.silence)) + " ms");
  if (entries[1].revents != 0) return fail(Errc::refused, "interrupted");
  return entries[0].revents;
}

bool is_readable(int descriptor) {
  pollfd entry{descriptor, POLLIN, 0};
  return ::poll(&entry, 1, 0) > 0;
}

Result<Socket> connect_to(const HostPort& address, const Patience& patience) {
  TRY_ASSIGN(const std::vector<SocketAddress> found, resolve(address));
  std::string why = "no address";
  for (const bool v4 : {true, false}) {
    for (const SocketAddress& one : found) {
      if ((one.bytes.ss_family == AF_INET) != v4) continue;
      Socket socket(::socket(one.bytes.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
      if (socket.descriptor() < 0) {
        why = std::strerror(errno);
        continue;
      }
      const Status connected = connect_one(socket, one, patience);
      if (connected) {
        const int on = 1;
        (void)::setsockopt(socket.descriptor(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
        return socket;
      }
      why = connected.error().text;
    }
  }
  return fail(Errc::refused, "cannot connect to " + to_string(address) + ": " + why);
}

}  // namespace lockstep::client
