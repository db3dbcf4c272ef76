// Long frames over networks that lose, double and reorder: what arrives is what was sent, in order.
#include "node/transport/freight.h"

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/rng.h"
#include "node/transport/freight_receiver.h"
#include "node/transport/freight_sender.h"
#include "tests/manual_env.h"

namespace lockstep::node {
namespace THIS_FILE {

constexpr std::uint64_t kPiece = 100;

void take(FreightReceiver& receiver, wire::Piece piece, std::vector<std::string>& frames) {
  for (const auto& portion : receiver.take(std::move(piece))) {
    const Blob frame = join(portion);
    if (portion.is_last) frames.emplace_back(frame.view());
  }
}

// A sender and a receiver, and a network that a test can spoil.
class FreightTest : public testing::Test {
 protected:
  FreightSender make_sender(std::uint64_t haul) {
    return FreightSender(
        {.piece_bytes = kPiece, .queue_max = milliseconds(50), .waiting_bytes_max = 10'000},
        wire::Track::entries, haul, [this](wire::Piece piece) {
          ++sent_;
          if (!rng_.chance(lost_in_100_, 100)) wire_.push_back(std::move(piece));
          if (rng_.chance(doubled_in_100_, 100) && !wire_.empty()) wire_.push_back(wire_.back());
        });
  }
  [[nodiscard]] wire::PieceReply answer() const {
    return {.haul = receiver_.haul(), .track = {}, .term = {}, .arrived = receiver_.arrived()};
  }
  // Delivers what is under way, answers included; then a look at the clock.
  void pass(FreightSender& sender) {
    now_ += milliseconds(10);
    while (!wire_.empty()) {
      const std::size_t at = reorders_ ? rng_.below(wire_.size()) : 0;
      wire::Piece piece = std::move(wire_[at]);
      wire_.erase(wire_.begin() + static_cast<std::ptrdiff_t>(at));
      take(receiver_, std::move(piece), got_);
      if (rng_.chance(lost_in_100_, 100)) continue;
      sender.on_reply(now_, answer());
    }
    alive_ = alive_ && sender.look(now_);
  }

  Rng rng_{7};
  TimePoint now_{seconds(1)};
  unsigned lost_in_100_ = 0;
  unsigned doubled_in_100_ = 0;
  bool reorders_ = false;
  std::uint64_t sent_ = 0;
  bool alive_ = true;
  std::deque<wire::Piece> wire_;
  FreightReceiver receiver_{
      {.piece_bytes = kPiece, .frame_bytes_max = 100'000, .portion_pieces = 12}};
  std::vector<std::string> got_;
};

// The first of its haul.
wire::Piece piece(std::uint64_t haul, std::uint64_t rest, std::string bytes) {
  return {
      .haul = haul, .track = {}, .term = {}, .offset = 0, .rest = rest, .bytes = std::move(bytes)};
}

std::vector<std::string> some_frames() {
  std::vector<std::string> frames;
  for (const std::size_t size : {1u, 99u, 100u, 101u, 5'000u, 3u})
    frames.emplace_back(size, static_cast<char>('a' + frames.size()));
  return frames;
}

TEST_F(FreightTest, frames_arrive_whole_and_in_order) {
  FreightSender sender = make_sender(1);
  for (const std::string& frame : some_frames()) sender.add(now_, {Blob(frame)}, 0);
  EXPECT_FALSE(sender.all_sent());
  while (!sender.done()) pass(sender);
  EXPECT_EQ(got_, some_frames());
  EXPECT_EQ(sent_, 1u + 1 + 1 + 2 + 50 + 1) << "nothing twice";
}

TEST_F(FreightTest, transfer_to_a_restarted_receiver_ends_soon_but_survives_an_old_reply) {
  for (const bool has_restarted : {false, true}) {
    FreightSender sender = make_sender(1);
    sender.add(now_, {Blob(std::string(5'000, 'a'))}, 0);
    const auto reply = [&](std::uint64_t arrived) {
      sender.on_reply(now_, {.haul = 1, .track = {}, .term = {}, .arrived = arrived});
    };
    reply(kPiece);
    reply(0);
    if (!has_restarted) reply(kPiece);
    EXPECT_EQ(sender.look(now_ + milliseconds(500)), !has_restarted);
  }
}

TEST_F(FreightTest, a_bad_network_costs_time_only) {
  lost_in_100_ = 20;
  doubled_in_100_ = 20;
  reorders_ = true;
  FreightSender sender = make_sender(1);
  for (const std::string& frame : some_frames()) sender.add(now_, {Blob(frame)}, 0);
  for (int i = 0; i < 3'000 && !sender.done(); ++i) pass(sender);
  EXPECT_TRUE(sender.done() && alive_);
  EXPECT_EQ(got_, some_frames());
}

TEST_F(FreightTest, short_pieces_take_no_more_memory_than_long_ones) {
  std::vector<FreightReceiver::Portion> complete;
  constexpr std::uint64_t kBytes = 10 * kPiece;
  for (std::uint64_t i = 0; i < kBytes; ++i) {
    wire::Piece next = piece(1, kBytes - 1 - i, "x");
    next.offset = i;
    complete = receiver_.take(std::move(next));
  }
  ASSERT_EQ(complete.size(), 1U);
  EXPECT_EQ(complete[0].pieces.size(), 10U);
  EXPECT_EQ(join(complete[0]).view(), std::string(kBytes, 'x'));
}

TEST_F(FreightTest, a_frame_is_joined_while_it_comes_once_a_quarter_of_it_is_there) {
  constexpr std::uint64_t kPieces = 80;
  std::vector<std::size_t> portions;
  std::string sent;
  Blob got;
  for (std::uint64_t i = 0; i < kPieces; ++i) {
    wire::Piece next = piece(1, (kPieces - 1 - i) * kPiece, std::string(kPiece, char('0' + i)));
    next.offset = sent.size();
    sent += next.bytes;
    for (const auto& portion : receiver_.take(std::move(next))) {
      portions.push_back(portion.pieces.size());
      got = join(portion);
    }
    EXPECT_EQ(receiver_.held_bytes(), i + 1 < kPieces ? sent.size() : 0) << "what is joined, too";
  }
  EXPECT_EQ(portions, (std::vector<std::size_t>{20, 12, 12, 12, 12, 12}));
  EXPECT_EQ(got.view(), sent);
}

TEST_F(FreightTest, a_frame_that_changes_its_length_is_dropped) {
  EXPECT_TRUE(receiver_.take(piece(1, 1, "a")).empty());
  wire::Piece second = piece(1, 1, "b");
  second.offset = 1;
  EXPECT_TRUE(receiver_.take(second).empty());
  EXPECT_EQ(receiver_.held_bytes(), 0u);
}

TEST_F(FreightTest, what_gets_nowhere_is_given_up) {
  lost_in_100_ = 100;
  FreightSender sender = make_sender(1);
  sender.add(now_, {Blob(std::string(600, 'x')), Blob(std::string(400, 'y'))}, 5);
  EXPECT_TRUE(sender.carries(5));
  EXPECT_FALSE(sender.carries(6));
  for (int i = 0; i < 290; ++i) pass(sender);
  EXPECT_TRUE(alive_);
  for (int i = 0; i < 20; ++i) pass(sender);
  EXPECT_FALSE(alive_);
  // The next one begins anew, and pieces of the first that come late do not disturb it.
  lost_in_100_ = 0;
  FreightSender next = make_sender(2);
  next.add(now_, {Blob("a"), Blob("bc")}, 0);
  pass(next);
  EXPECT_TRUE(receiver_.take(piece(1, 0, "late")).empty());
  EXPECT_EQ(got_, std::vector<std::string>{"abc"});
}

// On a link that takes one piece in 10 ms, whatever else is sent does not wait for a whole frame.
TEST_F(FreightTest, little_is_under_way_on_a_slow_link) {
  FreightSender sender = make_sender(1);
  sender.add(now_, {Blob(std::string(50'000, 'x'))}, 0);
  std::size_t most_later = 0;
  for (int i = 0; i < 500; ++i) {
    now_ += milliseconds(10);
    wire::Piece piece = std::move(wire_.front());
    wire_.pop_front();
    take(receiver_, std::move(piece), got_);
    sender.on_reply(now_, answer());
    if (i > 50) most_later = std::max(most_later, wire_.size());
  }
  EXPECT_TRUE(sender.done());
  EXPECT_LE(most_later, 12u);
}

TEST_F(FreightTest, a_claim_takes_no_memory_and_what_is_too_long_is_refused) {
  EXPECT_TRUE(receiver_.take(piece(1, 1u << 30, "x")).empty());
  EXPECT_EQ(receiver_.arrived(), 0u);
  EXPECT_TRUE(receiver_.take(piece(1, 0, "x")).empty());
  EXPECT_EQ(receiver_.take(piece(2, 0, "x")).size(), 1u);
}

// Two members send 900 bytes each to one that holds 1000: the second waits, and is not given up.
TEST_F(FreightTest, long_frames_of_many_senders_come_one_after_another) {
  ManualEnv world;
  std::map<NodeId, std::uint64_t> told;
  std::vector<std::string> whole;
  Freight freight(world.env,
                  {.run = 1, .piece_bytes = 900, .queue_max = {}, .held_bytes_max = 1'000},
                  {.post =
                       [&](const NodeId& to, const wire::FrameBody& body) {
                         told[to] = std::get<wire::PieceReply>(body).arrived;
                       },
                   .alive = [](const NodeId&, Term) {},
                   .arrived =
                       [&](wire::Track, const FreightReceiver::Portion& portion,
                           const std::function<void()>& unpacked) {
                         const Blob frame = join(portion);
                         if (!portion.is_last) return;
                         whole.emplace_back(frame.view());
                         unpacked();
                       },
                   .term = [] { return Term{1}; }});
  const auto send = [&](const char* from, std::uint64_t offset, std::uint64_t size) {
    wire::Piece part = piece(7, 900 - offset - size, std::string(size, *from));
    part.offset = offset;
    freight.on_piece(NodeId{from}, std::move(part));
  };
  send("a", 0, 600);
  send("b", 0, 500);
  EXPECT_EQ(told, (std::map<NodeId, std::uint64_t>{{{"a"}, 600}, {{"b"}, 500}}));
  // Longer than any frame is on its way; what is held is kept as long as somebody tries.
  for (int i = 0; i < 10; ++i) {
    world.turns.run_for(seconds(1));
    told.clear();
    send("b", 500, 400);
    EXPECT_EQ(told, (std::map<NodeId, std::uint64_t>{{{"b"}, 500}}));
    if (i < 9) send("a", 600, 0);
  }
  EXPECT_TRUE(whole.empty());
  send("a", 600, 300);
  send("b", 500, 400);
  EXPECT_EQ(whole, (std::vector<std::string>{std::string(900, 'a'), std::string(900, 'b')}));
}

TEST_F(FreightTest, a_window_is_filled_in_several_turns) {
  ManualEnv world;
  std::uint64_t sent = 0;
  wire::Piece last;
  Freight freight(world.env,
                  {.run = 1, .piece_bytes = kPiece, .queue_max = {}, .held_bytes_max = 1'000},
                  {.post =
                       [&](const NodeId&, const wire::FrameBody& body) {
                         ++sent;
                         last = std::get<wire::Piece>(body);
                       },
                   .alive = [](const NodeId&, Term) {},
                   .arrived = nullptr,
                   .term = [] { return Term{1}; }});
  const NodeId to{"b"};
  freight.send(to, wire::Track::entries, {Blob(std::string(100 * kPiece, 'x'))}, 1);
  for (int round = 0; round < 3; ++round) {
    EXPECT_LE(sent, 4u) << round;
    world.turns.run_for(milliseconds(1));
    EXPECT_GE(std::exchange(sent, 0), 8u) << round;
    freight.on_reply(
        to, {.haul = last.haul, .track = last.track, .term = {}, .arrived = last.offset + kPiece});
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
