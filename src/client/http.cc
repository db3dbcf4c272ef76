#include "client/http.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <chrono>
#include <optional>

#include "client/answer_parser.h"
#include "client/waiter.h"

namespace lockstep::client {

const std::string* Answer::header(std::string_view name) const {
  const auto found = std::ranges::find(headers, name, [](const auto& each) { return each.first; });
  return found == headers.end() ? nullptr : &found->second;
}

namespace {

using namespace std::string_view_literals;

constexpr std::size_t kBufferBytes = 65536;

std::string head_of(const Request& request, const std::string& host) {
  // This also leaves room for the body of a small request, which Exchange appends.
  constexpr std::size_t kUsualRequestBytes = 1000;
  std::string head;
  head.reserve(kUsualRequestBytes);
  head.append(request.method).append(" "sv).append(request.target);
  head.append(" HTTP/1.1\r\nHost: "sv).append(host).append("\r\n"sv);
  for (const auto& [name, value] : request.headers)
    head.append(name).append(": "sv).append(value).append("\r\n"sv);
  const std::uint64_t bytes = request.upload.next ? request.upload.bytes : request.body.size();
  if (bytes > 0 || request.method == "POST"sv)
    head.append("Content-Length: "sv).append(std::to_string(bytes)).append("\r\n"sv);
  head += "\r\n"sv;
  return head;
}

std::unexpected<Error> broken(const std::string& what) {
  return fail(Errc::unknown, what);
}

}  // namespace

// One request on its way, until its answer is whole.
class HttpConnection::Exchange {
 public:
  Exchange(HttpConnection& connection, const Request& request, const Receiver& receiver)
      : link_(connection.link_),
        buffer_(connection.buffer_.get()),
        upload_(request.upload),
        head_(head_of(request, connection.host_)),
        body_(request.body),
        parser_(receiver) {
    unsent_ = head_;
    to_upload_ = upload_.next ? upload_.bytes : 0;
    if (!upload_.next && body_.size() <= kJoinedMax) {
      head_ += body_;  // One packet instead of two.
      body_ = {};
      unsent_ = head_;
    }
  }

  Result<Answer> run(const Patience& patience) {
    // A waiter makes each wait cost several system calls, and an idle socket has room.
    if (Waiter::current() != nullptr) TRY(send());
    while (!parser_.done()) {
      TRY(fill());
      TRY_ASSIGN(const short ready, wait_past_stop(patience));
      if (unsent_.empty() || (ready & (POLLIN | POLLHUP | POLLERR)) != 0) {
        TRY(receive());
      } else {
        TRY(send());
      }
    }
    return std::move(parser_.answer());
  }
  // The next request may follow on the same connection.
  [[nodiscard]] bool clean() const {
    return parser_.keeps_alive() && unsent_.empty() && body_.empty() && to_upload_ == 0 &&
           !gives_up_at_;
  }

 private:
  static constexpr std::size_t kJoinedMax = 16384;

  // Has something to send, if there is anything left.
  Status fill() {
    if (!unsent_.empty() || deaf_) return {};
    unsent_ = std::exchange(body_, {});
    if (!unsent_.empty() || to_upload_ == 0) return {};
    TRY_ASSIGN(unsent_, upload_.next());
    if (unsent_.empty() || unsent_.size() > to_upload_)
      return fail(Errc::invalid, "the file changed while it was sent");
    to_upload_ -= unsent_.size();
    return {};
  }

  Status send() {
    const auto sent = link_.send(unsent_);
    if (sent) {
      unsent_.remove_prefix(sent->bytes);
      return {};
    }
    // It wants no more of this. Its answer may have come before it closed.
    deaf_ = true;
    why_deaf_ = sent.error().text;
    unsent_ = {};
    return {};
  }

  Status receive() {
    const auto got = link_.receive({buffer_, kBufferBytes});
    if (!got) return broken(deaf_ ? why_deaf_ : got.error().text);
    if (got->ended) return parser_.end();
    more_ = got->more;
    also_ = static_cast<short>(POLLIN | got->wants);
    return got->bytes == 0 ? Status{} : parser_.put({buffer_, got->bytes});
  }

  // The events that came. What the link has taken from the socket already, that cannot tell.
  Result<short> wait(const Patience& patience) {
    if (more_) {
      if (is_readable(patience.stop)) return broken("interrupted");
      return POLLIN;
    }
    const short wanted = static_cast<short>(unsent_.empty() ? also_ : also_ | POLLOUT);
    auto ready = link_.socket().wait(wanted, patience);
    if (!ready) return broken(ready.error().text);
    return ready;
  }

  Result<short> wait_past_stop(const Patience& patience) {
    if (!gives_up_at_) {
      auto ready = wait(patience);
      if (ready || patience.after_stop == Duration{} || !is_readable(patience.stop)) return ready;
      if (!link_.socket().is_current()) return ready;
      gives_up_at_ = std::chrono::steady_clock::now() + patience.after_stop;
      if (patience.closes_at_stop) (void)::shutdown(link_.descriptor(), SHUT_WR);
    }
    const Duration left = *gives_up_at_ - std::chrono::steady_clock::now();
    if (left <= Duration{}) return broken("interrupted");
    return wait({.silence = left});
  }

  Link& link_;
  char* const buffer_;
  std::optional<std::chrono::steady_clock::time_point> gives_up_at_;  // It is set after a stop.
  const Upload& upload_;
  std::string head_;
  std::string_view body_;
  std::string_view unsent_;
  std::uint64_t to_upload_ = 0;
  bool more_ = false;    // to receive at once
  short also_ = POLLIN;  // to wait for, whatever there is to send
  bool deaf_ = false;    // the other side takes no more bytes
  std::string why_deaf_;
  AnswerParser parser_;
};

HttpConnection::HttpConnection(Link link, std::string host)
    : link_(std::move(link)),
      host_(std::move(host)),
      buffer_(std::make_unique_for_overwrite<char[]>(kBufferBytes)) {}
HttpConnection::HttpConnection(HttpConnection&&) noexcept = default;
HttpConnection& HttpConnection::operator=(HttpConnection&&) noexcept = default;
HttpConnection::~HttpConnection() = default;

Result<HttpConnection> HttpConnection::open(const HostPort& address, const Patience& patience,
                                            std::shared_ptr<const tls::Context> context) {
  TRY_ASSIGN(Link link, Link::open(address, patience, std::move(context)));
  return HttpConnection(std::move(link), to_string(address));
}

bool HttpConnection::usable() {
  return usable_ && link_.is_quiet();
}

Result<Answer> HttpConnection::exchange(const Request& request, const Patience& patience,
                                        const Receiver& receiver) {
  usable_ = false;
  Exchange exchange(*this, request, receiver);
  auto answer = exchange.run(patience);
  usable_ = answer && exchange.clean();
  return answer;
}

}  // namespace lockstep::client
