// Connections on I/O threads are served like those on the Raft thread.
#include <gtest/gtest.h>

#include <list>

#include "tests/host/support/http_fixture.h"

namespace lockstep::host {
namespace THIS_FILE {

class IoThreads : public HttpServerTest {
 protected:
  static constexpr std::size_t kClients = 12;
  static constexpr std::string_view kPlain = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";

  IoThreads() {
    options_.io_threads = 3;
    options_.body_bytes_max = 8U << 20U;
    options_.connections_max = kClients;
    hold_ = true;
    serve();
    while (clients_.size() < kClients) clients_.emplace_back(port_);
  }
  // Every client asks at once, and must get its own response.
  void ask_together() {
    const std::string round = "/" + std::to_string(++rounds_) + "/";
    std::size_t number = 0;
    for (TcpClient& each : clients_)
      each.send(loop_, "GET " + round + std::to_string(++number) + " HTTP/1.1\r\nHost: a\r\n\r\n");
    ASSERT_TRUE(until([&] { return held_.size() == kClients; }));
    for (std::size_t i = 0; i < kClients; ++i)
      held_[i].answer({.status = 200, .headers = {}, .body = requests_[i].target});
    held_.clear();
    requests_.clear();
    number = 0;
    for (TcpClient& each : clients_) {
      const std::string expected = round + std::to_string(++number);
      ASSERT_TRUE(until([&] { return each.received().ends_with(expected); })) << expected;
    }
  }
  // Only a connection on the Raft thread writes its response before that thread runs again.
  bool is_on_raft_thread(TcpClient& client) {
    client.send(loop_, kPlain);
    EXPECT_TRUE(until([&] { return held_.size() == 1; }));
    const std::string body = "probe " + std::to_string(++rounds_);
    held_.front().answer({.status = 200, .headers = {}, .body = body});
    held_.clear();
    requests_.clear();
    const bool is_written = client.received().ends_with(body);
    EXPECT_TRUE(until([&] { return client.received().ends_with(body); }));
    return is_written;
  }
  bool load_until_moved() {
    return until([&] {
      for (int i = 0; i < 20 && !HasFailure(); ++i) ask_together();
      return HasFailure() || !is_on_raft_thread(clients_.back());
    });
  }

  std::list<TcpClient> clients_;
  unsigned rounds_ = 0;
};

TEST_F(IoThreads, take_connections_under_load_and_return_them_afterwards) {
  EXPECT_TRUE(is_on_raft_thread(clients_.back()));
  ASSERT_TRUE(load_until_moved());
  ask_together();
  EXPECT_TRUE(until([&] { return is_on_raft_thread(clients_.back()); }));
  EXPECT_EQ(server_->connections(), kClients);
}

TEST_F(IoThreads, pass_on_an_upload_as_it_comes) {
  ASSERT_TRUE(load_until_moved());
  hold_ = false;
  const std::string file = std::string("SQLite format 3\0", 16) + std::string(6'999'984, 'L');
  TcpClient& client = clients_.front();
  client.send(loop_, "POST /db/load HTTP/1.1\r\nHost: a\r\nContent-Length: 7000000\r\n\r\n" + file);
  EXPECT_TRUE(until([&] { return client.received().ends_with("\r\n\r\n7000000"); }));
}

TEST_F(IoThreads, notice_a_client_that_leaves) {
  ASSERT_TRUE(load_until_moved());
  clients_.front().send(loop_, kPlain);
  ASSERT_TRUE(until([&] { return held_.size() == 1; }));
  clients_.pop_front();
  EXPECT_TRUE(until([&] { return requests_.front().demand->has_ended(); }));
}

TEST_F(IoThreads, close_an_idle_connection_for_a_new_one_at_the_limit) {
  ASSERT_TRUE(load_until_moved());
  TcpClient late(port_);
  late.send(loop_, kPlain);
  EXPECT_TRUE(until([&] { return held_.size() == 1; }));
  EXPECT_LE(server_->connections(), kClients);
}

TEST_F(IoThreads, finish_their_requests_before_the_server_has_drained) {
  ASSERT_TRUE(load_until_moved());
  clients_.front().send(loop_, kPlain);
  ASSERT_TRUE(until([&] { return held_.size() == 1; }));
  bool is_drained = false;
  server_->drain([&] { is_drained = true; });
  EXPECT_TRUE(until([&] { return server_->connections() == 1; }));
  EXPECT_FALSE(is_drained);
  held_.front().answer({.status = 200, .headers = {}, .body = "last"});
  EXPECT_TRUE(until([&] { return is_drained; }));
  EXPECT_TRUE(clients_.front().received().ends_with("last"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
