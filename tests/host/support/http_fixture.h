// An HTTP server on a loop of its own, whose handler echoes or keeps what it is asked.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "host/http/http_server.h"
#include "tests/host/support/world.h"

namespace lockstep::host {

inline std::size_t count(std::string_view text, std::string_view part) {
  std::size_t n = 0;
  for (std::size_t at = text.find(part); at != std::string_view::npos;
       at = text.find(part, at + part.size()))
    ++n;
  return n;
}

class HttpServerTest : public testing::Test {
 protected:
  HttpServerTest() {
    options_.header_bytes_max = 8192;
    options_.body_bytes_max = 1u << 20;
  }
  // The handler echoes, or keeps the responder if `hold_`.
  void serve() {
    const Listening socket = listen_anywhere();
    port_ = socket.port;
    server_ = std::make_unique<HttpServer>(
        loop_, log_, socket, options_,
        [this](api::Request request, api::Responder responder) {
          requests_.push_back(request);
          if (respond_) return respond_(std::move(request), std::move(responder));
          if (request.rest != nullptr) return take_rest(std::move(request), std::move(responder));
          if (hold_) return held_.push_back(std::move(responder));
          responder.answer({.status = 200,
                            .headers = {{"X-Echo", request.method + " " + request.target}},
                            .body = request.body});
        },
        credentials_);
  }
  // Answers how long the body was in all, or, if `hold_`, refuses it at once.
  void take_rest(api::Request request, api::Responder responder) {
    if (hold_) return responder.answer({.status = 500, .headers = {}, .body = "no"});
    const auto rest = request.rest;
    rest->next([this, request = std::move(request),
                responder = std::move(responder)](Result<std::string> part) mutable {
      if (!part) return broken_.push_back(part.error().text);
      request.body += *part;
      if (!part->empty()) return take_rest(std::move(request), std::move(responder));
      responder.answer({.status = 200, .headers = {}, .body = std::to_string(request.body.size())});
    });
  }
  void limit_memory(std::uint64_t bytes) {
    options_.memory = std::make_shared<sql::MemoryBudget>(bytes);
  }
  bool until(const std::function<bool()>& holds) { return run_until(loop_, holds); }
  // Sends, waits for the connection to close, returns everything received.
  std::string ask(std::string_view bytes) {
    TcpClient client(port_);
    client.send(loop_, bytes);
    EXPECT_TRUE(until([&] { return client.closed(); }));
    return client.received();
  }

  Loop loop_;
  RecordingLog log_;
  HttpOptions options_;
  std::shared_ptr<Credentials> credentials_;  // null: plain HTTP
  std::uint16_t port_ = 0;
  bool hold_ = false;
  HttpServer::Handle respond_;  // If set, it replaces the echo.
  std::vector<api::Request> requests_;
  std::vector<api::Responder> held_;
  std::vector<std::string> broken_;  // why the rest of a body did not come
  std::unique_ptr<HttpServer> server_;
};

}  // namespace lockstep::host
