// Answers that go out while they are made.
#include "host/http/http_outlet.h"

#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <thread>

#include "tests/host/support/http_fixture.h"

namespace lockstep::host {
namespace THIS_FILE {

class HttpOutletTest : public HttpServerTest {};

TEST_F(HttpOutletTest, a_long_answer_goes_out_while_it_is_made) {
  hold_ = true;
  serve();
  TcpClient client(port_);
  client.send(loop_, "GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  ASSERT_TRUE(until([&] { return held_.size() == 1; }));
  const auto outlet = held_[0].outlet();
  outlet->begin({.status = 200, .headers = {{"A", "b"}}, .body = ""});
  EXPECT_TRUE(outlet->put("first"));
  ASSERT_TRUE(until([&] { return client.received().ends_with("\r\n\r\n5\r\nfirst"); }));
  EXPECT_EQ(count(client.received(), "\r\nA: b\r\n"), 1u);
  EXPECT_EQ(count(client.received(), "\r\nTransfer-Encoding: chunked\r\n"), 1u);
  EXPECT_EQ(count(client.received(), "Content-Length"), 0u);
  EXPECT_TRUE(outlet->put("second"));
  ASSERT_TRUE(until([&] { return client.received().ends_with("first\r\n6\r\nsecond"); }));
  held_[0].answer({.status = 200, .headers = {}, .body = "rest"});
  ASSERT_TRUE(until([&] { return client.received().ends_with("\r\n4\r\nrest\r\n0\r\n\r\n"); }));
  client.send(loop_, "GET /again HTTP/1.1\r\nHost: a\r\n\r\n");
  EXPECT_TRUE(until([&] { return held_.size() == 2; }));
}

// To an old client the end of the connection is the end of the answer, unless it is reset.
TEST_F(HttpOutletTest, who_gets_a_part_of_an_answer_knows_it) {
  hold_ = true;
  serve();
  for (const std::string version : {"1.1", "1.0"}) {
    for (const bool is_broken : {false, true}) {
      TcpClient client(port_);
      client.send(loop_, "GET / HTTP/" + version + "\r\nHost: a\r\n\r\n");
      ASSERT_TRUE(until([&] { return !held_.empty(); }));
      held_[0].outlet()->begin({.status = 200, .headers = {}, .body = ""});
      EXPECT_TRUE(held_[0].outlet()->put("first"));
      ASSERT_TRUE(until([&] { return client.received().ends_with("first"); }));
      held_[0].answer({.status = 200, .headers = {}, .body = "rest", .is_broken = is_broken});
      held_.clear();
      const std::string end = version == "1.0" ? "firstrest" : "rest\r\n0\r\n\r\n";
      if (is_broken) {
        EXPECT_TRUE(until([&] { return client.closed(); }));
        EXPECT_TRUE(client.received().ends_with("first"));
        EXPECT_EQ(client.was_reset(), version == "1.0");
      } else {
        EXPECT_TRUE(until([&] { return client.received().ends_with(end); })) << version;
        EXPECT_FALSE(client.was_reset());
      }
    }
  }
}

// Whatever ends the connection: here the server, which closes all that it has.
TEST_F(HttpOutletTest, an_old_client_that_is_left_in_the_middle_knows_it) {
  hold_ = true;
  serve();
  TcpClient client(port_);
  client.send(loop_, "GET / HTTP/1.0\r\n\r\n");
  ASSERT_TRUE(until([&] { return !held_.empty(); }));
  held_[0].outlet()->begin({.status = 200, .headers = {}, .body = ""});
  EXPECT_TRUE(held_[0].outlet()->put("first"));
  ASSERT_TRUE(until([&] { return client.received().ends_with("first"); }));
  server_->close_all();
  EXPECT_TRUE(until([&] { return client.closed(); }));
  EXPECT_TRUE(client.was_reset());
  held_.clear();
}

TEST_F(HttpOutletTest, what_is_made_faster_than_it_is_taken_waits_until_the_client_goes) {
  hold_ = true;
  serve();
  auto client = std::make_unique<TcpClient>(port_, 4096);
  client->send(loop_, "GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  ASSERT_TRUE(until([&] { return held_.size() == 1; }));
  const auto outlet = held_[0].outlet();
  outlet->begin({.status = 200, .headers = {}, .body = ""});
  std::atomic<int> pieces = 0;
  std::atomic<bool> ended = false;
  std::jthread lane([&] {
    while (outlet->put(std::string(1u << 20, 'x'))) ++pieces;
    ended = true;
  });
  // The kernel takes some megabytes, and nothing after that.
  int before = -1;
  while (before != pieces) {
    before = pieces;
    run_for(loop_, milliseconds(100));
  }
  EXPECT_LT(before, 20);
  EXPECT_FALSE(ended);
  client.reset();
  EXPECT_TRUE(until([&] { return ended.load(); }));
  outlet->close();  // whatever was expected above
}

// Reads have all that they may: three quarters of 16 MiB.
class StreamsBesideReads : public HttpServerTest {
 protected:
  StreamsBesideReads() {
    options_.held_bytes_max = 16u << 20;
    options_.memory = std::make_shared<sql::MemoryBudget>(options_.held_bytes_max);
    EXPECT_TRUE(options_.memory->grow_read(0, 12u << 20));
    hold_ = true;
    serve();
  }
  // One more client, whose answer begins with so much.
  void begin_stream(std::size_t bytes) {
    clients_.push_back(std::make_unique<TcpClient>(port_, 4096));
    clients_.back()->send(loop_, "GET / HTTP/1.1\r\nHost: a\r\n\r\n");
    ASSERT_TRUE(until([&] { return held_.size() == clients_.size(); }));
    const auto outlet = held_.back().outlet();
    outlet->begin({.status = 200, .headers = {}, .body = ""});
    ASSERT_TRUE(outlet->put(std::string(bytes, 'x')));
  }

  std::vector<std::unique_ptr<TcpClient>> clients_;
};

TEST_F(StreamsBesideReads, are_not_cut_while_they_are_made) {
  for (int i = 0; i < 5; ++i) begin_stream(1u << 20);
  for (const auto& client : clients_)
    EXPECT_TRUE(until([&] { return client->received().size() > 1u << 20; }));
  EXPECT_EQ(server_->connections(), 5u);
}

TEST_F(StreamsBesideReads, nor_for_requests_in_work_that_fill_the_rest) {
  const auto rest = server_->take_memory(4u << 20, api::MemoryFor::answer);
  ASSERT_NE(rest, nullptr);
  begin_stream(8u << 20);  // more than the kernel takes
  run_for(loop_, milliseconds(20));
  EXPECT_EQ(server_->connections(), 1u);
}

TEST_F(StreamsBesideReads, are_cut_once_they_are_made_and_not_taken) {
  for (int i = 0; i < 8; ++i) {
    begin_stream(8u << 20);  // more than the kernel takes
    run_for(loop_, milliseconds(20));
    held_.back().answer({.status = 200, .headers = {}, .body = "rest"});
  }
  EXPECT_TRUE(until([&] { return server_->connections() <= 5; }));
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
