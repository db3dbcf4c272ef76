#include "chaos/util/socket.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

namespace lockstep::chaos {

namespace {
std::unexpected<Error> system_failure(Errc code, const char* what) {
  return fail(code, std::string(what) + ": " + std::strerror(errno));
}
}  // namespace

Status Socket::wait(short events, Deadline deadline) const {
  while (true) {
    const auto left = std::chrono::ceil<milliseconds>(deadline - std::chrono::steady_clock::now());
    pollfd entry{descriptor_, events, 0};
    const int ready = ::poll(&entry, 1, static_cast<int>(std::max<std::int64_t>(left.count(), 0)));
    if (ready > 0) return {};
    if (ready == 0) return fail(Errc::timeout, "timed out");
    if (errno != EINTR) return system_failure(Errc::io, "poll");
  }
}

Status Socket::open(const std::string& address, std::uint16_t port, Deadline deadline) {
  close();
  descriptor_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const int on = 1;
  ::setsockopt(descriptor_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  sockaddr_in place{};
  place.sin_family = AF_INET;
  place.sin_port = htons(port);
  if (::inet_pton(AF_INET, address.c_str(), &place.sin_addr) != 1)
    return fail(Errc::invalid, address + " is not an IPv4 address");
  if (::connect(descriptor_, reinterpret_cast<sockaddr*>(&place), sizeof place) == 0) return {};
  if (errno == EINPROGRESS) {
    socklen_t size = sizeof errno;
    const Status ready = wait(POLLOUT, deadline);
    if (ready && ::getsockopt(descriptor_, SOL_SOCKET, SO_ERROR, &errno, &size) == 0 && errno == 0)
      return {};
    if (!ready) errno = ETIMEDOUT;
  }
  const int problem = errno;
  close();
  errno = problem;
  return system_failure(Errc::refused, "connect");
}

void Socket::close() {
  if (descriptor_ >= 0) ::close(std::exchange(descriptor_, -1));
}

bool Socket::fresh() const {
  pollfd entry{descriptor_, POLLIN, 0};
  return descriptor_ >= 0 && ::poll(&entry, 1, 0) == 0;
}

Status Socket::send(std::string_view bytes, Deadline deadline) {
  while (!bytes.empty()) {
    const ssize_t sent = ::send(descriptor_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent > 0) bytes.remove_prefix(static_cast<std::size_t>(sent));
    if (sent < 0 && errno != EAGAIN && errno != EINTR) return system_failure(Errc::io, "send");
    if (!bytes.empty()) TRY(wait(POLLOUT, deadline));
  }
  return {};
}

Result<bool> Socket::receive(std::string& bytes, Deadline deadline) {
  std::array<char, 16384> piece{};
  while (true) {
    TRY(wait(POLLIN, deadline));
    const ssize_t got = ::recv(descriptor_, piece.data(), piece.size(), 0);
    if (got > 0) bytes.append(piece.data(), static_cast<std::size_t>(got));
    if (got >= 0) return got > 0;
    if (errno != EAGAIN && errno != EINTR) return system_failure(Errc::io, "receive");
  }
}

}  // namespace lockstep::chaos
