// Many requests, each of them harmless: together they keep neither timers waiting nor the memory.
#include <gtest/gtest.h>

#include <algorithm>
#include <boost/version.hpp>
#include <list>

#include "host/os/hardware.h"
#include "tests/host/support/http_fixture.h"

namespace lockstep::host {
namespace THIS_FILE {

using HttpCrowd = HttpServerTest;

TEST_F(HttpCrowd, that_asks_at_once_leaves_room_for_other_turns) {
  constexpr std::size_t kClients = 100;
  const Listening socket = listen_anywhere();
  std::size_t answered = 0;
  std::size_t in_a_row = 0;
  std::size_t most_in_a_row = 0;
  HttpServer server(loop_, log_, socket, options_, [&](api::Request, api::Responder responder) {
    for (const TimePoint end = boot_time() + microseconds(200); boot_time() < end;) {
    }
    if (in_a_row++ == 0) loop_.post([&] { in_a_row = 0; });
    most_in_a_row = std::max(most_in_a_row, in_a_row);
    ++answered;
    responder.answer({.status = 200, .headers = {}, .body = {}});
  });
  std::list<TcpClient> clients;
  while (clients.size() < kClients) clients.emplace_back(socket.port);
  ASSERT_TRUE(until([&] { return server.connections() == kClients; }));
  for (TcpClient& each : clients) each.send(loop_, "GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  ASSERT_TRUE(until([&] { return answered == kClients && in_a_row == 0; }));
  EXPECT_LE(most_in_a_row, 30u);
}

TEST_F(HttpCrowd, that_waits_with_long_headers_is_bounded) {
  options_.header_bytes_max = 100'000;
  limit_memory(1'000'000);
  hold_ = true;
  serve();
  std::list<TcpClient> clients;
  const auto is_let_in = [&] {
    const std::size_t before = held_.size();
    TcpClient& client = clients.emplace_back(port_);
    client.send(loop_, "GET / HTTP/1.1\r\nHost: a\r\nX: " + std::string(30'000, 'x') + "\r\n\r\n");
    EXPECT_TRUE(until([&] { return held_.size() > before || !client.received().empty(); }));
    return held_.size() > before;
  };
  while (is_let_in()) ASSERT_LE(server_->held_bytes(), 1'000'000u);
  EXPECT_GT(held_.size(), 5u);
}

TEST_F(HttpCrowd, that_waits_in_every_place_gives_way_to_as_many_as_come) {
  options_.connections_max = 5;
  options_.wait_when_full = milliseconds(1);
  hold_ = true;
  serve();
  std::list<TcpClient> clients;
  const auto ask = [&] {
    clients.emplace_back(port_).send(loop_, "GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  };
  const auto dismissed = [&] {
    return std::ranges::count_if(requests_,
                                 [](const auto& each) { return each.demand->has_ended(); });
  };
  while (clients.size() < 5) {
    ask();
    ASSERT_TRUE(until([&] { return held_.size() == clients.size(); }));
  }
  run_for(loop_, milliseconds(2));
  ask();
  ask();
  ASSERT_TRUE(until([&] { return dismissed() > 0; }));
  EXPECT_EQ(dismissed(), 2);
  for (const std::size_t each : {3u, 4u})
    held_[each].answer({.status = 503, .headers = {}, .body = ""});
  EXPECT_TRUE(until([&] { return held_.size() == 7; }));
}

// They are refused, and so no handler takes any time.
TEST_F(HttpCrowd, whose_long_heads_end_together_leaves_room_for_other_turns) {
  if (BOOST_VERSION >= 108700)
    GTEST_SKIP() << "this Beast parses each header as it arrives, so their ends take no time";
  constexpr std::size_t kClients = 40;
  options_.header_bytes_max = 1u << 20;
  serve();
  std::string head = "GET / HTTP/1.1\r\n";
  while (head.size() < 900'000) head += "a:b\r\n";
  std::list<TcpClient> clients;
  while (clients.size() < kClients) clients.emplace_back(port_).send(loop_, head);
  ASSERT_TRUE(until([&] { return server_->held_bytes() > kClients * head.size(); }));
  run_for(loop_, milliseconds(200));
  for (TcpClient& each : clients) each.send(loop_, "\r\n");
  std::ptrdiff_t answered = 0;
  std::ptrdiff_t most_in_a_round = 0;
  std::function<void()> look = [&] {
    const auto now =
        std::ranges::count_if(clients, [](TcpClient& each) { return !each.received().empty(); });
    most_in_a_round = std::max(most_in_a_round, now - std::exchange(answered, now));
    if (answered < std::ssize(clients)) loop_.post(look);
  };
  look();
  ASSERT_TRUE(until([&] { return answered == std::ssize(clients); }));
  EXPECT_LE(most_in_a_round, 20);
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
