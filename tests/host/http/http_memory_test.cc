// What clients may make an HTTP server hold, and who goes when it is too much.
#include <gtest/gtest.h>

#include <list>

#include "host/http/http_server.h"
#include "tests/host/support/http_fixture.h"

namespace lockstep::host {
namespace THIS_FILE {

TEST_F(HttpServerTest, the_longest_unfinished_request_goes_when_there_is_no_room) {
  options_.held_bytes_max = 100'000;
  serve();
  const auto begin = [](int length) {
    return "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: " + std::to_string(length) + "\r\n\r\n";
  };
  TcpClient longest(port_);
  longest.send(loop_, begin(90'000) + std::string(60'000, 'x'));
  run_for(loop_, milliseconds(5));
  TcpClient other(port_);
  other.send(loop_, begin(40'000) + std::string(35'000, 'x'));
  ASSERT_TRUE(until([&] { return longest.received().starts_with("HTTP/1.1 503 "); }));
  other.send(loop_, std::string(5'000, 'x'));
  ASSERT_TRUE(until([&] { return other.received().starts_with("HTTP/1.1 200 "); }));
  EXPECT_TRUE(until([&] { return longest.closed(); }));
}

TEST_F(HttpServerTest, a_short_request_is_served_while_others_in_work_fill_the_memory) {
  options_.held_bytes_max = 1'000'000;
  hold_ = true;
  serve();
  const auto all = server_->take_memory(1'000'000, api::MemoryFor::answer);
  ASSERT_NE(all, nullptr);
  TcpClient client(port_);
  client.send(loop_, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\n");
  ASSERT_TRUE(until([&] { return server_->held_bytes() > 1'000'000 || client.closed(); }));
  client.send(loop_, "abc");
  EXPECT_TRUE(until([&] { return held_.size() == 1; })) << client.received();
}

TEST_F(HttpServerTest, a_request_in_work_never_holds_more_than_there_is) {
  options_.held_bytes_max = 1'000'000;
  hold_ = true;
  serve();
  const std::string request =
      "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 260000\r\n\r\n" + std::string(260'000, 'x');
  TcpClient first(port_);
  first.send(loop_, request);
  ASSERT_TRUE(until([&] { return held_.size() == 1; }));
  TcpClient second(port_);
  second.send(loop_, request);
  EXPECT_TRUE(until([&] { return second.received().starts_with("HTTP/1.1 503 "); }));
  EXPECT_LE(server_->held_bytes(), options_.held_bytes_max);
}

class LongRequests : public HttpServerTest {
 protected:
  LongRequests() {
    options_.held_bytes_max = 1'000'000;
    options_.memory = std::make_shared<sql::MemoryBudget>(options_.held_bytes_max);
    hold_ = true;
    serve();
  }
  // It then stays in work, and holds twice as much.
  bool is_let_in(std::size_t bytes) {
    const std::size_t before = held_.size();
    TcpClient& client = clients_.emplace_back(port_);
    client.send(loop_, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: " + std::to_string(bytes) +
                           "\r\n\r\n" + std::string(bytes, 'x'));
    EXPECT_TRUE(until(
        [&] { return held_.size() > before || client.received().starts_with("HTTP/1.1 503 "); }));
    return held_.size() > before;
  }

  std::list<TcpClient> clients_;
};

TEST_F(LongRequests, leave_room_to_be_applied_and_to_answers) {
  EXPECT_TRUE(is_let_in(200'000));
  EXPECT_FALSE(is_let_in(200'000));
  EXPECT_EQ(server_->take_memory(400'000, api::MemoryFor::request), nullptr);
  EXPECT_NE(server_->take_memory(400'000, api::MemoryFor::answer), nullptr);
  EXPECT_TRUE(is_let_in(100'000));
}

TEST_F(LongRequests, may_take_all_when_they_are_alone) {
  EXPECT_TRUE(is_let_in(450'000));
}

TEST_F(LongRequests, wait_for_the_write_that_is_being_applied) {
  options_.memory->writes_hold(700'000);
  EXPECT_FALSE(is_let_in(200'000));
  EXPECT_TRUE(is_let_in(1'000));
  options_.memory->writes_hold(0);
  EXPECT_TRUE(is_let_in(200'000));
}

TEST_F(HttpServerTest, unfinished_headers_count_too) {
  options_.held_bytes_max = 100'000;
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
           }) >= 8;
  }));
}

TEST_F(HttpServerTest, answers_that_nobody_takes_are_cut_when_there_is_no_room) {
  options_.held_bytes_max = 20u << 20;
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
  EXPECT_LE(server_->held_bytes(), options_.held_bytes_max);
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
