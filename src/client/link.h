// Link: a connection to a node, plain or over TLS. Non-blocking once it is open: what cannot be
// done at once says what to wait for.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/host_port.h"
#include "base/result.h"
#include "client/socket.h"
#include "tls/channel.h"

namespace lockstep::client {

class Link {
 public:
  // Connects, blocking, and shakes hands if there is a `context`: the certificate must be for the
  // host that `address` names. Errc::refused: as connect_to(), or there is no TLS with it for the
  // reason in the text; no request was sent, in any case.
  static Result<Link> open(const HostPort& address, const Patience& patience,
                           std::shared_ptr<const tls::Context> context = nullptr);

  [[nodiscard]] int descriptor() const { return socket_.descriptor(); }
  [[nodiscard]] const Socket& socket() const { return socket_; }

  struct Moved {
    std::size_t bytes = 0;
    short wants = 0;  // nothing was moved: events of poll(2) after which it is worth another call
    bool ended = false;  // nothing will be: the other side sends no more
    bool more = false;   // received: there may be more that poll(2) does not know of
  };
  // An Error ends the link. After `wants`, the next call of send() must begin with the same bytes.
  Result<Moved> receive(std::span<char> room);
  Result<Moved> send(std::string_view bytes);

  // Blocks until all bytes are sent. Errc::timeout: the other side accepted none for too long.
  Status send_all(std::string_view bytes, const Patience& patience);
  // Blocks until some bytes arrive, and returns them. Errc::io: the connection has ended.
  Result<std::string> receive_some(const Patience& patience);

  // Nobody has closed it, or sent anything that was not asked for.
  [[nodiscard]] bool is_quiet();

 private:
  explicit Link(Socket socket) : socket_(std::move(socket)) {}
  Status shake_hands(const Patience& patience);
  Result<Moved> judge(tls::Channel::Progress progress);

  Socket socket_;
  std::unique_ptr<tls::Channel> channel_;  // null: plain
};

}  // namespace lockstep::client
