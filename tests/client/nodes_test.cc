#include "client/nodes.h"

#include <gtest/gtest.h>
#include <sys/eventfd.h>

#include <latch>

#include "tests/small_server.h"

namespace lockstep::client {
namespace THIS_FILE {

const Patience kPatience{.silence = seconds(10), .stop = -1};

SmallServer::Answer says(int status, const std::string& body, const std::string& headers = "") {
  return [=](const SmallServer::Asked&) { return SmallServer::answer(status, body, headers); };
}

Nodes nodes_at(std::vector<HostPort> hosts) {
  return Nodes({.hosts = std::move(hosts), .prefix = {}, .credentials = {}});
}

TEST(Nodes, one_connection_serves_many_requests) {
  SmallServer server(says(200, "yes"));
  Nodes nodes = nodes_at({server.address()});
  for (int i = 0; i < 5; ++i) {
    const auto answer = nodes.ask({.target = "/x"}, kPatience, Repeat::never);
    ASSERT_TRUE(answer) << answer.error().text;
    EXPECT_EQ(answer->body, "yes");
  }
  EXPECT_EQ(server.connections(), 1);
  EXPECT_EQ(server.asked().at(0).line(), "GET /x HTTP/1.1");
}

TEST(Nodes, who_speaks_https_is_not_asked_over_http) {
  SmallServer secure(says(400, "Client sent an HTTP request to an HTTPS server.\n"));
  const auto answer = nodes_at({secure.address()}).ask({}, kPatience, Repeat::never);
  ASSERT_FALSE(answer);
  EXPECT_EQ(answer.error().code, Errc::refused);
  EXPECT_EQ(answer.error().text, to_string(secure.address()) +
                                     " speaks https, but the request used http; use https://" +
                                     to_string(secure.address()));
}

TEST(Nodes, who_is_not_there_is_left_for_the_next) {
  SmallServer server(says(200, "yes"));
  std::string moved;
  Nodes nodes({.hosts = {dead_address(), server.address()},
               .prefix = {},
               .credentials = {},
               .moved = [&](const HostPort& now, const std::string&) { moved += to_string(now); }});
  ASSERT_TRUE(nodes.ask({.method = "POST", .body = "[]"}, kPatience, Repeat::never));
  ASSERT_TRUE(nodes.ask({.method = "POST", .body = "[]"}, kPatience, Repeat::never));
  EXPECT_EQ(moved, to_string(server.address()));
  EXPECT_EQ(nodes.present(), server.address());
}

TEST(Nodes, nobody_there_is_certainly_not_executed) {
  Nodes nodes = nodes_at({dead_address(), dead_address()});
  const auto answer = nodes.ask({}, kPatience, Repeat::never);
  ASSERT_FALSE(answer);
  EXPECT_EQ(answer.error().code, Errc::refused);
  EXPECT_NE(answer.error().text.find("Connection refused"), std::string::npos);
}

TEST(Nodes, a_write_that_may_have_taken_effect_is_not_repeated_and_a_read_is) {
  SmallServer silent([](const SmallServer::Asked&) { return std::string(); });
  SmallServer other(says(200, "yes"));
  Nodes writing = nodes_at({silent.address(), other.address()});
  const auto written = writing.ask({.method = "POST", .body = "[]"}, kPatience, Repeat::never);
  ASSERT_FALSE(written);
  EXPECT_EQ(written.error().code, Errc::unknown);
  EXPECT_TRUE(other.asked().empty());
  Nodes reading = nodes_at({silent.address(), other.address()});
  EXPECT_TRUE(reading.ask({.method = "POST", .body = "[]"}, kPatience, Repeat::safely));
}

TEST(Nodes, a_write_goes_on_after_a_503_only_if_it_has_certainly_had_no_effect) {
  const Request write{.method = "POST", .body = "[]"};
  SmallServer other(says(200, "yes"));
  SmallServer lost(says(503, "leader not found"));
  Nodes first = nodes_at({lost.address(), other.address()});
  EXPECT_EQ(first.ask(write, kPatience, Repeat::never)->status, 200U);
  SmallServer unsure(says(503, "request abandoned; it may or may not take effect"));
  Nodes second = nodes_at({unsure.address(), other.address()});
  EXPECT_EQ(second.ask(write, kPatience, Repeat::never)->status, 503U);
  SmallServer proxy(says(503, "<html>"));
  Nodes third = nodes_at({proxy.address(), other.address()});
  EXPECT_EQ(third.ask(write, kPatience, Repeat::never)->status, 503U);
  EXPECT_EQ(third.ask(write, kPatience, Repeat::safely)->status, 200U);
  SmallServer marked(says(503, "a new text", "X-Lockstep-Outcome: none\r\n"));
  Nodes fourth = nodes_at({marked.address(), other.address()});
  EXPECT_EQ(fourth.ask(write, kPatience, Repeat::never)->status, 200U);
  Nodes here = nodes_at({lost.address(), other.address()});
  EXPECT_EQ(here.ask({}, kPatience, Repeat::here)->status, 503U);
}

TEST(Nodes, follows_redirections_but_not_for_ever) {
  SmallServer leader(says(200, "yes"));
  const std::string url = "http://" + to_string(leader.address());
  SmallServer follower(says(301, "", "Location: " + url + "/db/execute?a=b\r\n"));
  Nodes nodes = nodes_at({follower.address()});
  const auto answer = nodes.ask({.method = "POST", .target = "/db/execute", .body = "[1]"},
                                kPatience, Repeat::never);
  ASSERT_TRUE(answer) << answer.error().text;
  EXPECT_EQ(answer->body, "yes");
  EXPECT_EQ(leader.asked().at(0).line(), "POST /db/execute?a=b HTTP/1.1");
  EXPECT_EQ(leader.asked().at(0).body, "[1]");

  std::string self;
  SmallServer circle([&](const SmallServer::Asked&) {
    return SmallServer::answer(301, "", "Location: " + self + "/\r\n");
  });
  self = "http://" + to_string(circle.address());
  EXPECT_FALSE(nodes_at({circle.address()}).ask({}, kPatience, Repeat::never));
}

TEST(Nodes, credentials_and_prefix_go_along) {
  SmallServer server(says(200, ""));
  Nodes nodes({.hosts = {server.address()}, .prefix = "/db1", .credentials = "bob:secret1"});
  ASSERT_TRUE(nodes.ask({.target = "/status"}, kPatience, Repeat::never));
  const std::string head = server.asked().at(0).head;
  EXPECT_TRUE(head.starts_with("GET /db1/status HTTP/1.1\r\n"));
  EXPECT_NE(head.find("Authorization: Basic Ym9iOnNlY3JldDE=\r\n"), std::string::npos);
}

TEST(Nodes, an_upload_ends_with_the_answer_that_comes_before_it) {
  // A listener of its own: it answers after the head, and reads nothing more.
  HostPort address;
  const int listener = loopback_socket(address);
  ASSERT_EQ(::listen(listener, 1), 0);
  std::latch seen(1);
  std::thread refusing([&] {
    const int peer = ::accept(listener, nullptr, nullptr);
    char byte[10];
    EXPECT_GT(::recv(peer, byte, sizeof byte, 0), 0);
    const std::string answer = SmallServer::answer(501, "not implemented");
    EXPECT_GT(::send(peer, answer.data(), answer.size(), 0), 0);
    seen.wait();  // Closing at once would take the answer back.
    ::close(peer);
  });
  std::uint64_t sent = 0;
  const std::string piece(1 << 20, 'x');
  Request request{.method = "POST", .target = "/db/load"};
  request.upload = {.bytes = 1ULL << 40, .next = [&]() -> Result<std::string_view> {
                      sent += piece.size();
                      return std::string_view(piece);
                    }};
  {
    Nodes nodes = nodes_at({address});
    const auto answer = nodes.ask(request, kPatience, Repeat::never);
    seen.count_down();
    refusing.join();
    ASSERT_TRUE(answer) << answer.error().text;
    EXPECT_EQ(answer->status, 501U);
    EXPECT_EQ(answer->body, "not implemented");
    EXPECT_LT(sent, 1ULL << 30);
  }
  ::close(listener);
}

TEST(Nodes, waiting_ends_when_nobody_wants_the_answer_and_when_time_is_up) {
  std::atomic<int> stop = ::eventfd(0, EFD_CLOEXEC);
  SmallServer server([&](const SmallServer::Asked& asked) {
    if (asked.head.starts_with("GET /stop")) ::eventfd_write(stop, 1);
    return std::string("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n");  // and no body, ever
  });
  Nodes nodes = nodes_at({server.address()});
  const auto late = nodes.ask({}, {.silence = milliseconds(50), .stop = stop}, Repeat::never);
  ASSERT_FALSE(late);
  EXPECT_EQ(late.error().text, "timed out after 50 ms");
  const auto stopped =
      nodes.ask({.target = "/stop"}, {.silence = {}, .stop = stop}, Repeat::safely);
  ASSERT_FALSE(stopped);
  EXPECT_EQ(stopped.error().text, "interrupted");
  ::close(stop);
}

}  // namespace THIS_FILE
}  // namespace lockstep::client
