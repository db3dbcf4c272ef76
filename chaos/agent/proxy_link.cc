#include "chaos/agent/proxy_link.h"

#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>

namespace lockstep::chaos {
namespace {

// Beyond, the node waits, as it would for a slow network.
constexpr std::size_t kFramesMax = 4096;
// As the node's own links have it: a dead connection is not waited for.
constexpr unsigned kSilenceMs = 2000;

int connect_to(const sockaddr_in& far, std::uint32_t mark) {
  const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const int on = 1;
  ::setsockopt(socket, SOL_SOCKET, SO_MARK, &mark, sizeof mark);
  ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  ::setsockopt(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, &kSilenceMs, sizeof kSilenceMs);
  // A failure shows at the first use.
  (void)::connect(socket, reinterpret_cast<const sockaddr*>(&far), sizeof far);
  return socket;
}

bool would_wait() {
  return errno == EAGAIN || errno == EINTR;
}

// False: the other side is gone.
bool send_some(int socket, std::string& bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = ::send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent < 0) return would_wait();
    bytes.erase(0, static_cast<std::size_t>(sent));
  }
  return true;
}

}  // namespace

ProxyLink::ProxyLink(int near, const sockaddr_in& far, std::uint32_t mark, Treat treat)
    : near_(near), far_(connect_to(far, mark)), treat_(std::move(treat)) {}

ProxyLink::~ProxyLink() {
  ::close(near_);
  ::close(far_);
}

void ProxyLink::add_to(std::vector<pollfd>& waits) const {
  const bool takes = !is_last_ && out_.empty() && queue_.size() < kFramesMax;
  const auto events = [](bool in, bool out) {
    return static_cast<short>((in ? POLLIN : 0) | (out ? POLLOUT : 0));
  };
  // A negative descriptor is passed over: the end of a connection would be told again and again.
  waits.push_back({takes || !answer_.empty() ? near_ : -1, events(takes, !answer_.empty()), 0});
  waits.push_back({far_, events(true, !out_.empty()), 0});
}

Deadline ProxyLink::next() const {
  return queue_.empty() || !out_.empty() ? Deadline::max() : queue_.begin()->first;
}

bool ProxyLink::turn() {
  if (!take_far()) return false;
  if (!is_last_ && out_.empty() && queue_.size() < kFramesMax && !take_near()) return false;
  const Deadline now = std::chrono::steady_clock::now();
  while (!queue_.empty() && queue_.begin()->first <= now) {
    out_ += queue_.begin()->second;
    queue_.erase(queue_.begin());
  }
  if (!send_some(far_, out_)) return false;
  return !is_last_ || !out_.empty() || !queue_.empty();
}

bool ProxyLink::release() {
  auto held = queue_.extract(kHeld);
  if (held.empty()) return false;
  held.key() = std::chrono::steady_clock::now();
  queue_.insert(std::move(held));
  return true;
}

bool ProxyLink::take_near() {
  std::array<char, 65536> piece;  // NOLINT: to clear it takes longer than all the rest
  const ssize_t got = ::recv(near_, piece.data(), piece.size(), 0);
  if (got < 0) return would_wait();
  is_last_ = got == 0;
  take_apart({piece.data(), static_cast<std::size_t>(got)});
  return true;
}

bool ProxyLink::take_far() {
  std::array<char, 65536> piece;  // NOLINT: as above
  const ssize_t got = ::recv(far_, piece.data(), piece.size(), 0);
  if (got > 0) answer_.append(piece.data(), static_cast<std::size_t>(got));
  const bool lives = got > 0 || (got < 0 && would_wait());
  return send_some(near_, answer_) && lives;
}

void ProxyLink::take_apart(std::string_view bytes) {
  if (kind_ == Kind::unknown) {
    const auto greeting = host::link_preamble();
    const std::string_view wanted(greeting.data(), greeting.size());
    begin_ += bytes;
    if (!wanted.starts_with(std::string_view(begin_).substr(0, wanted.size()))) {
      kind_ = Kind::other;
    } else if (begin_.size() >= wanted.size()) {
      kind_ = Kind::frames;
      out_ += wanted;
    } else {
      return;
    }
    bytes = begin_;
  }
  if (kind_ == Kind::other) {
    out_ += bytes;
    return;
  }
  // A node that sends anything else has a bug that this proxy must not hide.
  const Status read = reader_.feed(bytes, [this](std::string_view frame) {
    treat_(frame, queue_);
    return true;
  });
  if (!read) {
    kind_ = Kind::other;
    out_ += bytes;
  }
}

}  // namespace lockstep::chaos
