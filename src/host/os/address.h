// The plain socket calls that bind a listener, with an error a person understands.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/host_port.h"
#include "base/result.h"

namespace lockstep::host {

// True for "", "0.0.0.0" and "::": good to bind, useless to tell others.
bool is_wildcard(const HostPort& address);

// The address to advertise: `flag` if it is set, else `bind` with the port that was bound.
Result<std::string> advertised_address(const std::string& flag, const std::string& bind,
                                       std::uint16_t port);

// `text` with the "user:password" before an @ replaced by ***, for use in a message.
std::string without_credentials(std::string_view text);

// A bound, listening, non-blocking socket; the caller owns `fd`.
struct Listening {
  int fd = -1;
  bool v6 = false;
  std::uint16_t port = 0;  // the real one, if port 0 was asked for
};

// Binds and listens (IPv4 first for names, as "localhost" is expected to mean 127.0.0.1; all
// interfaces in both families for ""). Errc::busy: "cannot listen on X: address already in use";
// Errc::invalid: the name does not resolve; Errc::io: the rest.
Result<Listening> listen_on(const HostPort& address);

// A Unix socket that is there while this object is. One that a process left behind which has ended
// is replaced; what else is there at its path is not touched.
class SocketFile {
 public:
  // Errc::busy: something is there. Errc::invalid: the path is not absolute, or too long.
  // Errc::not_found: its directory does not exist. Errc::io: the rest. The text names the path.
  static Result<std::unique_ptr<SocketFile>> listen_at(std::string path);
  ~SocketFile();
  SocketFile(const SocketFile&) = delete;
  SocketFile& operator=(const SocketFile&) = delete;

  // To be taken over.
  [[nodiscard]] Listening socket() const { return socket_; }

 private:
  SocketFile(std::string path, Listening socket) : path_(std::move(path)), socket_(socket) {}
  const std::string path_;
  const Listening socket_;
};

}  // namespace lockstep::host
