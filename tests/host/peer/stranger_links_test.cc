// What strangers may take of the Raft port: links, memory and lines of the log are for those of
// whom a member is one.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "host/log/quiet_log.h"
#include "host/peer/link.h"
#include "host/peer/peer_listener.h"
#include "host/peer/tcp_peers.h"
#include "tests/host/support/world.h"
#include "tests/manual_turns.h"

namespace lockstep::host {
namespace THIS_FILE {

std::string text_of(const auto& bytes) {
  return {bytes.data(), bytes.size()};
}

// Whoever says "member" is one.
class StrangerLinks : public testing::Test {
 protected:
  void listen(const ListenerOptions& options) {
    const Listening socket = listen_anywhere();
    port_ = socket.port;
    listener_ = std::make_unique<PeerListener>(loop_, log_, socket, options,
                                               [this](std::string_view frame) {
                                                 ++frames_;
                                                 return frame == "member";
                                               });
  }
  // A client whose first frame was heard.
  std::unique_ptr<TcpClient> connect(const std::string& frame) {
    auto client = std::make_unique<TcpClient>(port_);
    const int before = frames_;
    EXPECT_TRUE(
        client->send(loop_, text_of(link_preamble()) + text_of(link_header(frame)) + frame));
    EXPECT_TRUE(run_until(loop_, [&] { return frames_ > before; }));
    return client;
  }
  // So many bytes of a frame that never ends.
  void begin_frame(TcpClient& client, std::size_t bytes) {
    EXPECT_TRUE(client.send(loop_, text_of(link_header(50'000, 0)) + std::string(bytes, 'x')));
    run_for(loop_, milliseconds(20));
  }

  Loop loop_;
  RecordingLog log_;
  std::uint16_t port_ = 0;
  int frames_ = 0;
  std::unique_ptr<PeerListener> listener_;
};

TEST_F(StrangerLinks, make_room_for_those_who_come) {
  listen({.links_max = 2});
  const auto member = connect("member");
  const auto stranger = connect("stranger");
  const auto other = connect("member");
  EXPECT_TRUE(run_until(loop_, [&] { return stranger->closed(); }));
  EXPECT_FALSE(member->closed());
  EXPECT_FALSE(other->closed());
  EXPECT_EQ(listener_->links(), 2u);
}

TEST_F(StrangerLinks, lose_their_unfinished_frames_first) {
  listen({.frame_bytes_max = 50'000, .unfinished_bytes_max = 100'000});
  const auto member = connect("member");
  const auto one = connect("stranger");
  const auto two = connect("stranger");
  begin_frame(*member, 45'000);
  begin_frame(*one, 40'000);
  EXPECT_EQ(listener_->links(), 3u);
  begin_frame(*two, 30'000);
  EXPECT_TRUE(run_until(loop_, [&] { return one->closed(); }));
  EXPECT_FALSE(two->closed());
  EXPECT_FALSE(member->closed());
  // What it held is free again.
  const auto three = connect("stranger");
  begin_frame(*three, 20'000);
  EXPECT_EQ(listener_->links(), 3u);
}

TEST_F(StrangerLinks, carry_no_long_frames) {
  listen({.strangers_frame_bytes_max = 1'000});
  const auto member = connect("member");
  const auto stranger = connect("stranger");
  begin_frame(*member, 2'000);
  begin_frame(*stranger, 2'000);
  EXPECT_TRUE(run_until(loop_, [&] { return stranger->closed(); }));
  EXPECT_FALSE(member->closed());
}

TEST_F(StrangerLinks, queue_no_more_for_all_addresses_than_there_is_room_for) {
  TcpPeers peers(loop_, log_, {.queued_bytes_max = 1'000});
  for (int i = 1; i <= 3; ++i) peers.send("127.0.0.1:" + std::to_string(i), std::string(400, 'x'));
  EXPECT_EQ(peers.dropped(), 1u);
}

TEST(QuietLog, says_how_much_it_left_out) {
  ManualClock clock;
  RecordingLog lines;
  QuietLog log(lines, clock);
  for (int i = 0; i < 100; ++i) log.write(LogLevel::info, "peers", "a stranger");
  EXPECT_EQ(lines.count(LogLevel::info), 30u);
  clock.advance(seconds(60));
  log.write(LogLevel::info, "peers", "another one");
  EXPECT_TRUE(lines.contains("70 similar log lines were suppressed"));
  EXPECT_TRUE(lines.contains("another one"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
