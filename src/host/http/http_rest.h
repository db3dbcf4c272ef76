// HttpRest: what is still to come of a request's body while the request is in work already. Bytes
// are read from the connection only when somebody wants them, so a client is never faster than what
// is done with them.
#pragma once

#include <functional>

#include "api/handler.h"
#include "host/http/http_parser.h"
#include "host/http/read_buffer.h"
#include "host/runtime/mailbox.h"

namespace lockstep::host {

class HttpRest final : public api::BodyRest {
 public:
  // `read` has more bytes put into the buffer, and then came() called, or end(). All three outlive
  // end().
  HttpRest(HttpParser& parser, ReadBuffer& buffer, std::function<void()> read)
      : parser_(&parser), buffer_(buffer), read_(std::move(read)) {}

  void next(Got got) override;

  // The rest is the connection's. More is in the buffer.
  void came();
  // The connection is closed, or the request is answered; nobody is told more than that.
  void end();
  // It has come to its end, and somebody knows.
  [[nodiscard]] bool is_complete() const { return is_complete_; }

 private:
  void tell(Result<std::string> what);

  HttpParser* parser_;  // null: after end()
  ReadBuffer& buffer_;
  std::function<void()> read_;
  Got wanted_;  // null: nobody waits
  bool is_complete_ = false;
};

// Lets the Raft thread read a body from a connection that is on an I/O thread.
class RemoteRest final : public api::BodyRest {
 public:
  RemoteRest(std::shared_ptr<HttpRest> rest, std::shared_ptr<Mailbox> there,
             std::shared_ptr<Mailbox> back)
      : rest_(std::move(rest)), there_(std::move(there)), back_(std::move(back)) {}

  void next(Got got) override;

 private:
  const std::shared_ptr<HttpRest> rest_;
  const std::shared_ptr<Mailbox> there_;
  const std::shared_ptr<Mailbox> back_;
};

}  // namespace lockstep::host
