// Links between nodes: the byte format, and TcpPeers against PeerListener over real sockets.
#include <gtest/gtest.h>

#include <memory>

#include "host/net/name_lookups.h"
#include "host/peer/link.h"
#include "host/peer/peer_listener.h"
#include "host/peer/tcp_peers.h"
#include "tests/host/support/world.h"

namespace lockstep::host {
namespace THIS_FILE {

std::string preamble() {
  const auto bytes = link_preamble();
  return {bytes.data(), bytes.size()};
}
std::string framed(std::string_view frame) {
  const auto header = link_header(frame);
  return std::string(header.data(), header.size()) + std::string(frame);
}

// Feeds `stream` in pieces of `piece` bytes; the frames that came out.
Result<std::vector<std::string>> read_all(std::string_view stream, std::size_t piece,
                                          std::uint64_t limit = kFrameBytesMax) {
  LinkReader reader(limit);
  std::vector<std::string> frames;
  while (!stream.empty()) {
    TRY(reader.feed(stream.substr(0, piece), [&](std::string_view frame) {
      frames.emplace_back(frame);
      return true;
    }));
    stream.remove_prefix(std::min(piece, stream.size()));
  }
  return frames;
}

TEST(Link, frames_survive_any_cutting) {
  const std::vector<std::string> frames{"", "a", std::string(70, 'x'), std::string(3000, 'y'), "z"};
  std::string stream = preamble();
  for (const auto& each : frames) stream += framed(each);
  for (const std::size_t piece : {1u, 2u, 7u, 11u, 12u, 13u, 100u, 4096u, 1u << 20})
    EXPECT_EQ(*read_all(stream, piece), frames) << piece;
}

TEST(Link, a_flipped_bit_ends_the_link) {
  const std::string good = preamble() + framed("hello") + framed("world");
  for (std::size_t at = 0; at < good.size(); ++at) {
    std::string bad = good;
    bad[at] = static_cast<char>(bad[at] ^ 0x10);
    const auto read = read_all(bad, 5);
    // At once, also where it is the length that is wrong: nobody waits for what never comes.
    ASSERT_FALSE(read) << at;
    EXPECT_EQ(read.error().code, Errc::corrupt) << at;
  }
}

TEST(Link, a_claimed_length_costs_nothing) {
  const auto header = link_header(100u << 20, 0);
  const auto read =
      read_all(preamble() + std::string(header.data(), header.size()) + "few", 1u << 20);
  ASSERT_TRUE(read);
  EXPECT_TRUE(read->empty());
  EXPECT_EQ(read_all(preamble() + framed("12345"), 99, 4).error().text,
            "message of 5 bytes exceeds the limit of 4");
}

TEST(Link, strangers_are_told_apart) {
  EXPECT_EQ(read_all("GET /status HTTP/1.1\r\n", 3).error().code, Errc::invalid);
  EXPECT_EQ(read_all("SSH-2.0", 99).error().text, "not a Lockstep peer");
  std::string newer = preamble();
  newer[8] = 3;
  EXPECT_EQ(
      read_all(newer, 99).error().text,
      "the peer uses another version of the peer protocol; install the same version on all nodes");
}

class PeersTest : public testing::Test {
 protected:
  void listen(std::uint16_t port = 0) {
    const auto socket = listen_on({.host = "127.0.0.1", .port = port});
    ASSERT_TRUE(socket);
    port_ = socket->port;
    listener_ = std::make_unique<PeerListener>(loop_, log_, *socket, ListenerOptions{},
                                               [this](std::string_view frame) {
                                                 frames_.emplace_back(frame);
                                                 return true;
                                               });
  }
  [[nodiscard]] std::string address() const { return "127.0.0.1:" + std::to_string(port_); }

  Loop loop_;
  RecordingLog log_;
  std::uint16_t port_ = 0;
  std::vector<std::string> frames_;
  std::unique_ptr<PeerListener> listener_;
};

TEST_F(PeersTest, frames_arrive_whole_and_in_order) {
  listen();
  TcpPeers peers(loop_, log_, {});
  std::vector<std::string> sent;
  for (int i = 0; i < 500; ++i) {
    sent.push_back(std::to_string(i) + std::string(static_cast<std::size_t>(i * 7 % 5000), 'f'));
    peers.send(address(), sent.back());
  }
  sent.push_back(std::string(8u << 20, 'B'));
  peers.send(address(), sent.back());
  EXPECT_TRUE(run_until(loop_, [&] { return frames_.size() == sent.size(); }));
  EXPECT_TRUE(frames_ == sent);
  EXPECT_EQ(peers.dropped(), 0u);
  EXPECT_EQ(listener_->links(), 1u);
}

TEST_F(PeersTest, names_are_resolved) {
  listen();
  TcpPeers peers(loop_, log_, {});
  peers.send("localhost:" + std::to_string(port_), "by name");
  EXPECT_TRUE(run_until(loop_, [&] { return frames_.size() == 1; }));
}

TEST_F(PeersTest, a_closed_connection_is_logged_with_the_node_and_the_cause) {
  listen();
  const std::string known = address();
  TcpPeers peers(loop_, log_, {});
  peers.name_members([&](const std::string& asked) { return asked == known ? "n2" : ""; });
  peers.send(known, "one");
  ASSERT_TRUE(run_until(loop_, [&] { return frames_.size() == 1; }));
  listener_.reset();
  EXPECT_TRUE(run_until(loop_, [&] {
    return log_.contains("lost the connection to node n2 at " + known + ": the peer closed it");
  }));
}

TEST_F(PeersTest, a_peer_that_comes_back_is_heard_soon) {
  listen();
  TcpPeers peers(loop_, log_, {});
  peers.send(address(), "one");
  ASSERT_TRUE(run_until(loop_, [&] { return frames_.size() == 1; }));
  listener_.reset();
  // Sending goes on against a closed port, as heartbeats do.
  const auto beat = [&] { peers.send(address(), "beat"); };
  ASSERT_TRUE(run_until(loop_, [&] {
    beat();
    return log_.contains("lost the connection to " + address());
  }));
  run_for(loop_, milliseconds(30));
  frames_.clear();
  listen(port_);
  EXPECT_TRUE(run_until(loop_, [&] {
    beat();
    return !frames_.empty();
  }));
  EXPECT_TRUE(log_.contains("reconnected to " + address()));
  EXPECT_EQ(log_.count(LogLevel::warning), 1u);
}

TEST_F(PeersTest, a_full_queue_drops_the_newest) {
  PeersOptions options;
  options.queue_bytes_max = 1000;
  TcpPeers peers(loop_, log_, options);
  listen();
  for (int i = 0; i < 100; ++i)
    peers.send(address(), std::string(100 - kLinkHeaderBytes, static_cast<char>(i)));
  EXPECT_EQ(peers.dropped(), 90u);
  EXPECT_TRUE(run_until(loop_, [&] { return frames_.size() == 10; }));
  // What went out makes room again.
  peers.send(address(), "later");
  EXPECT_TRUE(run_until(loop_, [&] { return frames_.size() == 11; }));
}

TEST_F(PeersTest, a_frame_larger_than_the_queue_still_fits_alone) {
  PeersOptions options;
  options.queue_bytes_max = 10;
  TcpPeers peers(loop_, log_, options);
  listen();
  peers.send(address(), std::string(5000, 'x'));
  EXPECT_TRUE(run_until(loop_, [&] { return frames_.size() == 1; }));
}

TEST_F(PeersTest, frames_that_waited_too_long_are_dropped) {
  listen();
  listener_.reset();
  PeersOptions options;
  options.stale_after = milliseconds(20);
  TcpPeers peers(loop_, log_, options);
  peers.send(address(), "stale");
  EXPECT_TRUE(run_until(loop_, [&] { return peers.dropped() == 1; }));
  listen(port_);
  ASSERT_TRUE(run_until(loop_, [&] {
    loop_.begin_turn();
    peers.send(address(), "fresh");
    return !frames_.empty();
  }));
  EXPECT_EQ(frames_[0], "fresh");
}

TEST_F(PeersTest, bad_addresses_cost_a_log_line_only) {
  TcpPeers peers(loop_, log_, {});
  peers.send("nonsense", "x");
  peers.send("no-such-host.invalid:1", "x");
  EXPECT_TRUE(run_until(loop_, [&] { return log_.count(LogLevel::warning) == 2; }));
  EXPECT_TRUE(log_.contains("cannot reach nonsense: address \"nonsense\": must be host:port"));
}

TEST_F(PeersTest, addresses_are_bounded) {
  listen();
  PeersOptions options;
  options.addresses_max = 2;
  TcpPeers peers(loop_, log_, options);
  peers.send(address(), "a");
  ASSERT_TRUE(run_until(loop_, [&] { return frames_.size() == 1; }));
  peers.send("localhost:" + std::to_string(port_), "b");
  peers.send("127.0.0.2:1", "c");  // the first one is idle by now and makes room
  EXPECT_TRUE(run_until(loop_, [&] { return frames_.size() == 2; }));
  EXPECT_TRUE(run_until(loop_, [&] { return listener_->links() == 1; }));
}

TEST_F(PeersTest, answers_to_strangers_cost_members_nothing) {
  listen();
  TcpPeers peers(loop_, log_, {.addresses_max = 3});
  const auto answer_many = [&] {
    for (int i = 1; i <= 10; ++i) peers.send_to_stranger("127.0.0.2:" + std::to_string(i), "x");
  };
  for (std::size_t sent = 1; sent <= 3; ++sent) {
    answer_many();
    peers.send(address(), "beat");
    answer_many();
    ASSERT_TRUE(run_until(loop_, [&] { return frames_.size() == sent; }));
  }
}

TEST_F(PeersTest, nor_do_they_queue_much_or_keep_a_new_stranger_out) {
  listen();
  TcpPeers peers(loop_, log_, {.addresses_max = 3});
  for (int i = 0; i < 100; ++i) peers.send_to_stranger("127.0.0.2:1", std::string(1'000, 'x'));
  EXPECT_GT(peers.dropped(), 60u);
  for (int i = 1; i <= 10; ++i) peers.send_to_stranger("127.0.0.2:" + std::to_string(i), "x");
  peers.send_to_stranger("localhost:" + std::to_string(port_), "welcome");
  EXPECT_TRUE(run_until(loop_, [&] { return frames_.size() == 1; }));
}

TEST_F(PeersTest, lookups_beyond_the_bound_fail_at_once) {
  NameLookups lookups(loop_, 0);
  std::optional<NameLookups::Found> said;
  lookups.find("localhost", [&](const auto& found) { said = found; });
  EXPECT_FALSE(said);
  ASSERT_TRUE(run_until(loop_, [&] { return said.has_value(); }));
  EXPECT_EQ(said->error().code, Errc::busy);
}

TEST_F(PeersTest, http_on_the_raft_port_is_cut_off) {
  listen();
  TcpClient client(port_);
  ASSERT_TRUE(client.send(loop_, "GET /status HTTP/1.1\r\nHost: x\r\n\r\n"));
  EXPECT_TRUE(run_until(loop_, [&] { return client.closed(); }));
  EXPECT_EQ(client.received(), "");
  EXPECT_EQ(log_.count(LogLevel::warning), 0u);
  EXPECT_TRUE(log_.contains("HTTP request on the Raft port"));
}

TEST_F(PeersTest, a_wrong_checksum_closes_the_link_with_one_line) {
  listen();
  TcpClient client(port_);
  std::string bad = framed("hello");
  bad.back() = '!';
  ASSERT_TRUE(client.send(loop_, preamble() + framed("good") + bad + framed("never")));
  EXPECT_TRUE(run_until(loop_, [&] { return client.closed(); }));
  EXPECT_EQ(frames_, std::vector<std::string>{"good"});
  EXPECT_EQ(log_.count(LogLevel::warning), 1u);
  EXPECT_TRUE(log_.contains("checksum mismatch in a message"));
  EXPECT_TRUE(run_until(loop_, [&] { return listener_->links() == 0; }));
}

TEST_F(PeersTest, silent_connections_are_closed) {
  const Listening socket = listen_anywhere();
  ListenerOptions options;
  options.greeting_timeout = milliseconds(10);
  PeerListener listener(loop_, log_, socket, options, [](std::string_view) { return false; });
  TcpClient client(socket.port);
  EXPECT_TRUE(run_until(loop_, [&] { return client.closed(); }));
}

// A member that is far off, and has not said yet who it is.
TEST_F(PeersTest, who_opens_many_links_is_in_his_own_way) {
  const Listening socket = listen_anywhere();
  PeerListener listener(loop_, log_, socket, {.links_max = 16},
                        [](std::string_view) { return false; });
  TcpClient far(socket.port, 0, 2);
  std::vector<std::unique_ptr<TcpClient>> many;
  for (int i = 0; i < 30; ++i) many.push_back(std::make_unique<TcpClient>(socket.port));
  EXPECT_TRUE(run_until(loop_, [&] { return many[10]->closed(); }));
  EXPECT_FALSE(far.closed());
}

TEST_F(PeersTest, stopping_inside_the_callback_ends_it) {
  const Listening socket = listen_anywhere();
  int frames = 0;
  std::unique_ptr<PeerListener> listener;
  listener =
      std::make_unique<PeerListener>(loop_, log_, socket, ListenerOptions{}, [&](std::string_view) {
        ++frames;
        listener->stop();
        return true;
      });
  TcpClient client(socket.port);
  ASSERT_TRUE(client.send(loop_, preamble() + framed("a") + framed("b")));
  EXPECT_TRUE(run_until(loop_, [&] { return client.closed(); }));
  EXPECT_EQ(frames, 1);
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
