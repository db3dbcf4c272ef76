// Connection: one kept-alive HTTP/1.1 connection that sends one prepared request at a time and
// recognises the end of its answer. Non-blocking; single-threaded.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/host_port.h"
#include "base/result.h"
#include "client/answer_parser.h"
#include "client/link.h"

namespace lockstep::bench {

struct Reply {
  unsigned status = 0;
  std::string_view body;  // valid until the next call
};

class Connection {
 public:
  // Connects (blocking). Errc::refused: nobody listens there. `context`: null, and it is plain.
  static Result<Connection> open(const HostPort& address,
                                 std::shared_ptr<const tls::Context> context);

  [[nodiscard]] int descriptor() const { return link_.descriptor(); }
  // Begins to send; the rest goes out in on_writable(). Precondition: no request is open.
  Status send(std::string_view request);
  [[nodiscard]] bool wants_write() const { return !unsent_.empty(); }
  Status on_writable();
  // Reads what is there; true once a whole answer is (see reply()).
  Result<bool> on_readable();
  [[nodiscard]] Reply reply() const;
  // Sends and waits for the answer, blocking.
  Result<Reply> exchange(std::string_view request);

 private:
  explicit Connection(client::Link link) : link_(std::move(link)) {}

  client::Link link_;
  std::string unsent_;
  std::unique_ptr<client::AnswerParser> parser_;  // Null before the first request.
};

}  // namespace lockstep::bench
