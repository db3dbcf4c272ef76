// HttpConnection: the socket of one client, and what lies on its way in and out. It decides
// nothing; who does is HttpSession. The session's thread only.
#pragma once

#include <array>
#include <boost/asio/bind_allocator.hpp>
#include <boost/asio/buffer.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "api/json/json_weight.h"
#include "host/http/handler_memory.h"
#include "host/http/http_clients.h"
#include "host/http/http_message.h"
#include "host/http/http_parser.h"
#include "host/http/read_buffer.h"
#include "host/net/stream.h"

namespace lockstep::host {

class Loop;

struct HttpConnection {
  // Takes over a connected socket, and TLS on it if there is some.
  HttpConnection(Loop& loop, const HttpOptions& options, int fd, bool v6,
                 std::unique_ptr<tls::Channel> channel);

  // What is to be written next.
  [[nodiscard]] std::array<boost::asio::const_buffer, 2> unsent() const;
  // What the kernel has and the client's has not.
  [[nodiscard]] std::uint64_t untaken();
  // Whether the kernel received the last byte more than `age` ago. False if the socket is not TCP.
  [[nodiscard]] bool is_input_older_than(Duration age);
  // Whether the client has closed the connection, or its own half of it.
  [[nodiscard]] bool is_closed_by_client();
  // "host:port", made once.
  const std::shared_ptr<const std::string>& client_name();
  // For what every request does once.
  template <class Handler>
  auto in_place(Handler handler) {
    return boost::asio::bind_allocator(HandlerAllocator<std::byte>(memory), std::move(handler));
  }

  Stream stream;
  HandlerMemory memory;
  std::shared_ptr<const std::string> client;
  ReadBuffer buffer;
  HttpParser parser;
  api::JsonWeight weight;  // of its request
  ResponseBytes out;
  std::size_t sent = 0;  // of `out`
  TimePoint input_at;    // The kernel received the last byte at this time or later.
};

}  // namespace lockstep::host
