// What clients may make an HTTP server hold, and who goes when it is too much.
#include <gtest/gtest.h>

#include <list>

#include "host/http/http_server.h"
#include "tests/host/support/http_fixture.h"

namespace lockstep::host {
namespace THIS_FILE {

class LongRequests : public HttpServerTest {
 protected:
  LongRequests() {
    limit_memory(1'000'000);
    options_.send_timeout = milliseconds(200);
    hold_ = true;
    serve();
  }
  static std::string head(std::size_t bytes) {
    return "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: " + std::to_string(bytes) + "\r\n\r\n";
  }
  // It then stays in work, and reserves two and a half times as much.
  bool is_let_in(std::size_t bytes) {
    const std::size_t before = held_.size();
    TcpClient& client = clients_.emplace_back(port_);
    client.send(loop_, head(bytes) + std::string(bytes, 'x'));
    EXPECT_TRUE(until(
        [&] { return held_.size() > before || client.received().starts_with("HTTP/1.1 503 "); }));
    return held_.size() > before;
  }

  std::list<TcpClient> clients_;
};

TEST_F(LongRequests, that_do_not_fit_are_told_to_retry_and_fit_after_a_response) {
  EXPECT_TRUE(is_let_in(200'000));
  EXPECT_FALSE(is_let_in(200'000));
  EXPECT_TRUE(clients_.back().received().contains("\r\nRetry-After: 1\r\n"));
  EXPECT_EQ(server_->take_memory(400'000, api::MemoryFor::request), nullptr);
  EXPECT_NE(server_->take_memory(400'000, api::MemoryFor::answer), nullptr);
  held_.front().answer({.status = 200, .headers = {}, .body = ""});
  EXPECT_TRUE(is_let_in(200'000));
}

TEST_F(LongRequests, of_the_largest_size_fit_when_they_are_alone) {
  EXPECT_TRUE(is_let_in(450'000));
}

TEST_F(LongRequests, keep_no_short_request_out) {
  const auto most = server_->take_memory(750'000, api::MemoryFor::answer);
  const auto rest = server_->take_memory(250'000, api::MemoryFor::answer);
  ASSERT_TRUE(most && rest);
  EXPECT_FALSE(is_let_in(50'000));
  EXPECT_TRUE(is_let_in(5'000));
}

TEST_F(LongRequests, that_only_trickle_lose_their_reservation) {
  TcpClient client(port_);
  client.send(loop_, head(300'000) + std::string(200'000, 'x'));
  EXPECT_TRUE(until([&] {
    client.send(loop_, "x");
    run_for(loop_, milliseconds(5));
    return client.closed();
  }));
  EXPECT_TRUE(is_let_in(300'000));
}

TEST_F(HttpServerTest, unfinished_headers_count_too) {
  limit_memory(200'000);
  options_.header_bytes_max = 50'000;
  serve();
  std::vector<std::unique_ptr<TcpClient>> clients;
  for (int i = 0; i < 10; ++i) {
    clients.push_back(std::make_unique<TcpClient>(port_));
    clients.back()->send(loop_, "GET / HTTP/1.1\r\nHost: a\r\nX: " + std::string(40'000, 'x'));
  }
  EXPECT_TRUE(until([&] {
    return std::ranges::count_if(clients, [](const auto& client) {
             return client->received().starts_with("HTTP/1.1 503 ");
           }) >= 6;
  }));
}

TEST_F(HttpServerTest, answers_that_nobody_takes_are_cut_when_there_is_no_room) {
  limit_memory(20u << 20);
  hold_ = true;
  serve();
  std::vector<std::unique_ptr<TcpClient>> clients;
  for (int i = 0; i < 5; ++i) {
    clients.push_back(std::make_unique<TcpClient>(port_, 4096));
    clients.back()->send(loop_, "GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  }
  ASSERT_TRUE(until([&] { return held_.size() == 5; }));
  for (api::Responder& responder : held_)
    responder.answer({.status = 200, .headers = {}, .body = std::string(9u << 20, 'x')});
  EXPECT_TRUE(until([&] { return server_->connections() == 2; }));
  EXPECT_LE(server_->held_bytes(), 20u << 20);
}

TEST_F(HttpServerTest, what_was_held_is_given_back) {
  serve();
  TcpClient client(port_);
  const std::string body(500'000, 'x');
  client.send(loop_, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 500000\r\n\r\n" + body);
  ASSERT_TRUE(until([&] { return client.received().ends_with(body); }));
  EXPECT_TRUE(until([&] { return server_->held_bytes() < 20'000; }));
  EXPECT_EQ(server_->connections(), 1u);
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
