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
  ASSERT_TRUE(until([&] { return client.received().ends_with("\r\n\r\n5\r\nfirst\r\n"); }));
  EXPECT_EQ(count(client.received(), "\r\nA: b\r\n"), 1u);
  EXPECT_EQ(count(client.received(), "\r\nTransfer-Encoding: chunked\r\n"), 1u);
  EXPECT_EQ(count(client.received(), "Content-Length"), 0u);
  EXPECT_TRUE(outlet->put("second"));
  ASSERT_TRUE(until([&] { return client.received().ends_with("first\r\n6\r\nsecond\r\n"); }));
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
      const std::string first = version == "1.0" ? "first" : "first\r\n";
      ASSERT_TRUE(until([&] { return client.received().ends_with(first); }));
      held_[0].answer({.status = 200, .headers = {}, .body = "rest", .is_broken = is_broken});
      held_.clear();
      const std::string end = version == "1.0" ? "firstrest" : "rest\r\n0\r\n\r\n";
      if (is_broken) {
        EXPECT_TRUE(until([&] { return client.closed(); }));
        EXPECT_TRUE(client.received().ends_with(first));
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

TEST_F(HttpOutletTest, beyond_the_limit_of_the_spool_a_worker_waits_until_the_client_goes) {
  const TemporaryFolder folder;
  options_.spool = {.directory = folder.path(), .files_max = 1, .file_bytes_max = 4u << 20};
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

// Each parameter is one of the ways in which the spool may be limited.
class Spooling : public HttpServerTest, public testing::WithParamInterface<int> {
 protected:
  // Returns the body that the client must get. It has no period that hides a misplaced piece.
  static std::string produce(api::Outlet& outlet) {
    std::string all;
    outlet.begin({.status = 200, .headers = {}, .body = ""});
    for (int i = 0; i < 120; ++i) {
      const std::string piece = std::to_string(i) + std::string(100'000 + i, 'x');
      all += piece;
      EXPECT_TRUE(outlet.put(piece));
    }
    return all + "end";
  }
  TemporaryFolder folder_;
};

TEST_P(Spooling, a_client_that_reads_late_gets_every_byte_in_order) {
  options_.io_threads = 1;
  options_.spool = {.directory = GetParam() == 1 ? "/no/such/folder" : folder_.path(),
                    .files_max = GetParam() == 2 ? 0u : 1u,
                    .total_bytes_max = GetParam() == 3 ? 1u << 20 : 1u << 30};
  hold_ = true;
  serve();
  TcpClient client(port_, 64 << 10);
  client.send(loop_, "GET / HTTP/1.0\r\n\r\n");
  ASSERT_TRUE(until([&] { return held_.size() == 1; }));
  std::string expected;
  std::atomic<bool> is_produced = false;
  std::jthread worker([&, outlet = held_[0].outlet()] {
    expected = produce(*outlet);
    is_produced = true;
  });
  // Until the socket's buffer is full, spool files come and go, so one sample would not do.
  const bool uses_file = GetParam() == 0 || GetParam() == 3;
  if (!uses_file) run_for(loop_, milliseconds(100));
  EXPECT_TRUE(until([&] { return (server_->spooled_bytes() > 0) == uses_file; }));
  if (GetParam() == 0)
    EXPECT_TRUE(until([&] { return is_produced.load(); })) << "the worker waits for the client";
  else
    run_for(loop_, milliseconds(100));
  EXPECT_EQ(is_produced, GetParam() == 0);
  EXPECT_TRUE(until([&] { return is_produced || client.closed(); }));
  held_[0].answer({.status = 200, .headers = {}, .body = "end"});
  ASSERT_TRUE(until([&] { return client.closed(); }));
  worker.join();
  EXPECT_TRUE(client.received().ends_with("\r\n\r\n" + expected));
  EXPECT_TRUE(until([&] { return server_->held_bytes() + server_->spooled_bytes() == 0; }));
}

INSTANTIATE_TEST_SUITE_P(UnlimitedUnwritableNoFileAndSmall, Spooling, testing::Range(0, 4));

}  // namespace THIS_FILE
}  // namespace lockstep::host
