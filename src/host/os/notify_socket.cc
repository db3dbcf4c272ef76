#include "host/os/notify_socket.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstring>

namespace lockstep::host {

Result<std::unique_ptr<NotifySocket>> NotifySocket::open(std::string_view address) {
  if (address.size() < 2 || (address.front() != '/' && address.front() != '@'))
    return fail(Errc::invalid, "it is neither an absolute path nor an abstract socket (@name)");
  if (address.size() > sizeof(sockaddr_un::sun_path))
    return fail(Errc::invalid,
                "it is longer than " + std::to_string(sizeof(sockaddr_un::sun_path)) + " bytes");
  const int fd = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return fail(Errc::io, std::strerror(errno));
  return std::unique_ptr<NotifySocket>(new NotifySocket(fd, address));
}

NotifySocket::~NotifySocket() {
  ::close(fd_);
}

// The socket is not connected, because systemd binds a new one when it re-executes itself.
Status NotifySocket::send(std::string_view message) const {
  sockaddr_un to{};
  to.sun_family = AF_UNIX;
  std::ranges::copy(address_, to.sun_path);
  if (address_.front() == '@') to.sun_path[0] = '\0';
  // An abstract name has no terminator: the size of the address delimits it.
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + address_.size());
  if (::sendto(fd_, message.data(), message.size(), MSG_NOSIGNAL,
               reinterpret_cast<const sockaddr*>(&to), size) >= 0)
    return {};
  return fail(errno == EAGAIN ? Errc::busy : Errc::io, std::strerror(errno));
}

}  // namespace lockstep::host
