#include "bench/connection.h"

#include <poll.h>

#include <charconv>
#include <utility>

namespace lockstep::bench {
namespace {

// Value of a header in a lower-cased head, or empty.
std::string_view header(std::string_view head, std::string_view name) {
  const std::size_t at = head.find(name);
  if (at == std::string_view::npos) return {};
  auto value = head.substr(at + name.size());
  value = value.substr(0, value.find("\r\n"));
  while (!value.empty() && value.front() == ' ') value.remove_prefix(1);
  return value;
}

}  // namespace

Result<Connection> Connection::open(const HostPort& address,
                                    std::shared_ptr<const tls::Context> context) {
  TRY_ASSIGN(client::Link link, client::Link::open(address, {}, std::move(context)));
  return Connection(std::move(link));
}

Status Connection::send(std::string_view request) {
  in_.clear();
  head_bytes_ = body_bytes_ = 0;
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
    in_.append(buffer, got.bytes);
    if (complete()) return true;
  }
}

bool Connection::complete() {
  if (head_bytes_ == 0) {
    const std::size_t end = in_.find("\r\n\r\n");
    if (end == std::string::npos) return false;
    head_bytes_ = end + 4;
    std::string head = in_.substr(0, end + 2);
    for (char& c : head)
      if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    const auto length = header(head, "\r\ncontent-length:");
    std::from_chars(length.data(), length.data() + length.size(), body_bytes_);
  }
  return in_.size() >= head_bytes_ + body_bytes_;
}

Reply Connection::reply() const {
  Reply reply;
  // "HTTP/1.1 200 OK"
  const auto space = in_.find(' ');
  if (space != std::string::npos && in_.size() >= space + 4)
    std::from_chars(in_.data() + space + 1, in_.data() + space + 4, reply.status);
  reply.body = std::string_view(in_).substr(head_bytes_, body_bytes_);
  return reply;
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
