#include "host/os/address.h"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace lockstep::host {

namespace {

constexpr int kBacklog = 1024;

Error listen_error(const HostPort& address, int error) {
  const Errc code = error == EADDRINUSE ? Errc::busy : Errc::io;
  std::string text = std::strerror(error);
  if (error == EADDRINUSE) text = "address already in use";
  return {code, "cannot listen on " + to_string(address) + ": " + text};
}

std::uint16_t bound_port(int fd) {
  sockaddr_storage storage{};
  socklen_t size = sizeof storage;
  if (::getsockname(fd, reinterpret_cast<sockaddr*>(&storage), &size) != 0) return 0;
  if (storage.ss_family == AF_INET6)
    return ntohs(reinterpret_cast<const sockaddr_in6*>(&storage)->sin6_port);
  return ntohs(reinterpret_cast<const sockaddr_in*>(&storage)->sin_port);
}

Result<Listening> listen_at(const HostPort& address, int family, const sockaddr* where,
                            socklen_t size) {
  const int fd = ::socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return std::unexpected(listen_error(address, errno));
  const int on = 1;
  const int off = 0;
  // A restarted node must get its port back while old connections linger in TIME_WAIT.
  (void)::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (family == AF_INET6) (void)::setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
  if (::bind(fd, where, size) != 0 || ::listen(fd, kBacklog) != 0) {
    const int error = errno;
    ::close(fd);
    return std::unexpected(listen_error(address, error));
  }
  return Listening{.fd = fd, .v6 = family == AF_INET6, .port = bound_port(fd)};
}

Result<Listening> listen_everywhere(const HostPort& address) {
  sockaddr_in6 both{};
  both.sin6_family = AF_INET6;
  both.sin6_addr = in6addr_any;
  both.sin6_port = htons(address.port);
  auto done = listen_at(address, AF_INET6, reinterpret_cast<const sockaddr*>(&both), sizeof both);
  if (done || done.error().code == Errc::busy) return done;
  // Legal: a kernel without IPv6.
  sockaddr_in four{};
  four.sin_family = AF_INET;
  four.sin_port = htons(address.port);
  return listen_at(address, AF_INET, reinterpret_cast<const sockaddr*>(&four), sizeof four);
}

}  // namespace

bool is_wildcard(const HostPort& address) {
  return address.host.empty() || address.host == "0.0.0.0" || address.host == "::";
}

Result<std::string> advertised_address(const std::string& flag, const std::string& bind,
                                       std::uint16_t port) {
  if (!flag.empty()) return flag;
  TRY_ASSIGN(HostPort address, parse_host_port(bind));
  address.port = port;
  return to_string(address);
}

std::string without_credentials(std::string_view text) {
  const std::size_t at = text.rfind('@');
  if (at == std::string_view::npos) return std::string(text);
  const bool is_url = text.starts_with("http://") || text.starts_with("https://");
  const std::size_t begin = is_url ? text.find("//") + 2 : 0;
  return std::string(text.substr(0, begin)) + "***" + std::string(text.substr(at));
}

Result<Listening> listen_on(const HostPort& address) {
  if (address.host.empty()) return listen_everywhere(address);
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE;
  addrinfo* found = nullptr;
  const std::string port = std::to_string(address.port);
  const int failed = ::getaddrinfo(address.host.c_str(), port.c_str(), &hints, &found);
  if (failed != 0)
    return fail(Errc::invalid,
                "cannot listen on " + to_string(address) + ": " + ::gai_strerror(failed));
  const addrinfo* chosen = found;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    if (each->ai_family == AF_INET) {
      chosen = each;
      break;
    }
  }
  auto done = listen_at(address, chosen->ai_family, chosen->ai_addr, chosen->ai_addrlen);
  ::freeaddrinfo(found);
  return done;
}

namespace {

// Nobody listens at this socket any more.
bool is_left_behind(const sockaddr_un& place) {
  struct stat found{};
  if (::lstat(place.sun_path, &found) != 0 || !S_ISSOCK(found.st_mode)) return false;
  const int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return false;
  const int done = ::connect(fd, reinterpret_cast<const sockaddr*>(&place), sizeof place);
  const bool refused = done != 0 && errno == ECONNREFUSED;
  ::close(fd);
  return refused;
}

}  // namespace

Result<std::unique_ptr<SocketFile>> SocketFile::listen_at(std::string path) {
  const auto failure = [&path](Errc code, const std::string& why) {
    return fail(code, "cannot listen on " + path + ": " + why);
  };
  sockaddr_un place{};
  place.sun_family = AF_UNIX;
  if (!path.starts_with('/')) return failure(Errc::invalid, "the path must be absolute");
  if (path.size() >= sizeof place.sun_path)
    return failure(Errc::invalid, "the path is longer than " +
                                      std::to_string(sizeof place.sun_path - 1) + " bytes");
  std::ranges::copy(path, place.sun_path);
  if (is_left_behind(place)) (void)::unlink(place.sun_path);
  const int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return failure(Errc::io, std::strerror(errno));
  const bool bound = ::bind(fd, reinterpret_cast<const sockaddr*>(&place), sizeof place) == 0;
  if (!bound || ::listen(fd, kBacklog) != 0) {
    const int error = errno;
    ::close(fd);
    if (bound) (void)::unlink(place.sun_path);
    if (error == EADDRINUSE)
      return failure(Errc::busy, "the path is in use by another process or another kind of file");
    return failure(error == ENOENT ? Errc::not_found : Errc::io, std::strerror(error));
  }
  return std::unique_ptr<SocketFile>(new SocketFile(std::move(path), {.fd = fd}));
}

SocketFile::~SocketFile() {
  (void)::unlink(path_.c_str());
}

}  // namespace lockstep::host
