#include "bench/connection.h"

#include <poll.h>

#include <utility>

namespace lockstep::bench {
namespace {

const client::Receiver kKeepBody;

}  // namespace

Result<Connection> Connection::open(const HostPort& address,
                                    std::shared_ptr<const tls::Context> context) {
  TRY_ASSIGN(client::Link link, client::Link::open(address, {}, std::move(context)));
  return Connection(std::move(link));
}

Status Connection::send(std::string_view request) {
  parser_ = std::make_unique<client::AnswerParser>(kKeepBody);
  unsent_.assign(request);
  return on_writable();
}

Status Connection::on_writable() {
  while (!unsent_.empty()) {
    TRY_ASSIGN(const auto sent, link_.send(unsent_));
    if (sent.wants != 0) return {};
    unsent_.erase(0, sent.bytes);
  }
  return {};
}

Result<bool> Connection::on_readable() {
  char buffer[16384];
  while (true) {
    TRY_ASSIGN(const auto got, link_.receive(buffer));
    if (got.ended) return fail(Errc::io, "the server closed the connection");
    if (got.wants != 0) return false;
    if (!parser_ || parser_->done())
      return fail(Errc::io, "the server sent an unrequested response");
    TRY(parser_->put({buffer, got.bytes}));
    if (parser_->done()) return true;
  }
}

Reply Connection::reply() const {
  return {.status = parser_->answer().status, .body = parser_->answer().body};
}

Result<Reply> Connection::exchange(std::string_view request) {
  TRY(send(request));
  while (true) {
    pollfd entry{descriptor(), static_cast<short>(POLLIN | (wants_write() ? POLLOUT : 0)), 0};
    if (::poll(&entry, 1, 30'000) == 0) return fail(Errc::timeout, "no response within 30 s");
    TRY(on_writable());
    TRY_ASSIGN(const bool done, on_readable());
    if (done) return reply();
  }
}

}  // namespace lockstep::bench
