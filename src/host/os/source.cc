#include "host/os/source.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <cstring>

namespace lockstep::host {

Source source_of(int fd) {
  sockaddr_storage address{};
  socklen_t size = sizeof address;
  Source source{};
  if (::getpeername(fd, reinterpret_cast<sockaddr*>(&address), &size) != 0) return source;
  if (address.ss_family == AF_INET) {
    const auto& v4 = reinterpret_cast<const sockaddr_in&>(address).sin_addr;
    std::memcpy(source.data(), &v4, sizeof v4);
  } else if (address.ss_family == AF_INET6) {
    const auto& v6 = reinterpret_cast<const sockaddr_in6&>(address).sin6_addr;
    // An IPv4 address in disguise has what tells it apart at the end.
    std::memcpy(source.data(), v6.s6_addr + (IN6_IS_ADDR_V4MAPPED(&v6) ? 8 : 0), source.size());
  }
  return source;
}

}  // namespace lockstep::host
