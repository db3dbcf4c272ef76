#include "client/link.h"

#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

namespace lockstep::client {
namespace {

Result<Link::Moved> judge_plain(ssize_t size, short wants) {
  if (size >= 0) return Link::Moved{.bytes = static_cast<std::size_t>(size)};
  if (errno == EAGAIN || errno == EINTR) return Link::Moved{.wants = wants};
  return fail(Errc::io, std::strerror(errno));
}

}  // namespace

Result<Link> Link::open(const HostPort& address, const Patience& patience,
                        std::shared_ptr<const tls::Context> context) {
  TRY_ASSIGN(Socket socket, connect_to(address, patience));
  Link link(std::move(socket));
  if (!context) return link;
  link.channel_ =
      std::make_unique<tls::Channel>(std::move(context), link.descriptor(), address.host);
  if (const Status done = link.shake_hands(patience); !done)
    return fail(Errc::refused,
                "TLS handshake with " + to_string(address) + " failed: " + done.error().text);
  return link;
}

Status Link::shake_hands(const Patience& patience) {
  while (true) {
    TRY_ASSIGN(const Moved moved, judge(channel_->handshake()));
    if (moved.ended) return fail(Errc::io, "the server closed the connection");
    if (moved.wants == 0) return {};
    TRY(socket_.wait(moved.wants, patience));
  }
}

Result<Link::Moved> Link::judge(tls::Channel::Progress progress) {
  using enum tls::Channel::State;
  switch (progress.state) {
    case done:
      return Moved{.bytes = progress.bytes};
    case wants_read:
      return Moved{.wants = POLLIN};
    case wants_write:
      return Moved{.wants = POLLOUT};
    case ended:
      return Moved{.ended = true};
    case failed:
      break;
  }
  return fail(Errc::io, channel_->trouble());
}

Result<Link::Moved> Link::receive(std::span<char> room) {
  if (channel_) {
    auto moved = judge(channel_->read(room));
    if (moved) moved->more = moved->bytes > 0;
    return moved;
  }
  auto moved = judge_plain(::recv(descriptor(), room.data(), room.size(), 0), POLLIN);
  if (moved) moved->ended = moved->bytes == 0 && moved->wants == 0;
  return moved;
}

Result<Link::Moved> Link::send(std::string_view bytes) {
  if (channel_) return judge(channel_->write(bytes));
  return judge_plain(::send(descriptor(), bytes.data(), bytes.size(), MSG_NOSIGNAL), POLLOUT);
}

Status Link::send_all(std::string_view bytes, const Patience& patience) {
  while (!bytes.empty()) {
    TRY_ASSIGN(const Moved sent, send(bytes));
    if (sent.ended) return fail(Errc::io, "the server closed the connection");
    if (sent.wants != 0) TRY(wait_for(descriptor(), sent.wants, patience));
    bytes.remove_prefix(sent.bytes);
  }
  return {};
}

Result<std::string> Link::receive_some(const Patience& patience) {
  std::array<char, 16384> room{};
  while (true) {
    TRY_ASSIGN(const Moved got, receive(room));
    if (got.ended) return fail(Errc::io, "the server closed the connection");
    if (got.wants == 0) return std::string(room.data(), got.bytes);
    TRY(wait_for(descriptor(), got.wants, patience));
  }
}

// Over TLS bytes may have come that are nobody's answer: tickets for the next connection.
bool Link::is_quiet() {
  if (!socket_.is_current()) return false;
  char byte = 0;
  if (channel_) return channel_->read({&byte, 1}).state == tls::Channel::State::wants_read;
  const ssize_t got = ::recv(descriptor(), &byte, 1, MSG_PEEK | MSG_DONTWAIT);
  return got < 0 && (errno == EAGAIN || errno == EINTR);
}

}  // namespace lockstep::client
