// HttpConnection: one kept-alive HTTP/1.1 connection to a node, one request at a time, blocking.
// Bodies may be streamed in both directions, so that neither a backup nor a long result has to fit
// into memory.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/host_port.h"
#include "base/result.h"
#include "client/link.h"

namespace lockstep::client {

// A body that is read while it is sent.
struct Upload {
  std::uint64_t bytes = 0;
  // The next piece, valid until the next call; pieces are never empty, and `bytes` in all. A
  // failure ends the request and the connection.
  std::function<Result<std::string_view>()> next = {};
};

struct Request {
  std::string method = "GET";
  std::string target = "/";  // path and query, encoded
  std::vector<std::pair<std::string, std::string>> headers = {};
  std::string body = {};
  Upload upload = {};  // in place of `body`, if it has a `next`
};

struct Answer {
  unsigned status = 0;
  std::vector<std::pair<std::string, std::string>> headers;  // names in lower case
  std::uint64_t announced = 0;  // bytes of the body, if the server said so before; else 0
  std::string body;             // but for what a Receiver took

  // Null: there is none of this name (in lower case).
  [[nodiscard]] const std::string* header(std::string_view name) const;
};

// Takes the body of an answer of status 200, piece by piece. A failure ends the exchange.
using Receiver = std::function<Status(const Answer& head, std::string_view piece)>;

class HttpConnection {
 public:
  // Errc::refused as in Link::open(). `context`: null, and it is plain HTTP.
  static Result<HttpConnection> open(const HostPort& address, const Patience& patience,
                                     std::shared_ptr<const tls::Context> context = nullptr);
  HttpConnection(HttpConnection&&) noexcept;
  HttpConnection& operator=(HttpConnection&&) noexcept;
  ~HttpConnection();

  // False once the other side has closed it, or an exchange has failed or left it unusable.
  [[nodiscard]] bool usable();
  // The last exchange has left it usable. Unlike usable(), this makes no system call.
  [[nodiscard]] bool was_left_usable() const { return usable_; }
  [[nodiscard]] int descriptor() const { return link_.descriptor(); }

  // Errc::unknown: the request was sent, in part at least, and there is no whole answer; the text
  // says what happened. An answer that comes before the whole body was sent counts, and ends that.
  // A failure of `receiver` or of an upload is returned as it is.
  Result<Answer> exchange(const Request& request, const Patience& patience,
                          const Receiver& receiver = {});

 private:
  class Exchange;
  HttpConnection(Link link, std::string host);

  Link link_;
  std::string host_;
  std::unique_ptr<char[]> buffer_;  // Each exchange receives into it.
  bool usable_ = true;
};

}  // namespace lockstep::client
