// A sender that the test plays: what a receiver does with an image that cannot be right.
#include "node/snapshot/image_fetcher.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "base/hash.h"
#include "node/snapshot/image_pieces.h"
#include "tests/manual_env.h"
#include "wire/compression.h"

namespace lockstep::node {
namespace THIS_FILE {

constexpr std::uint64_t kMainBytes = 3 * 4096;

class ImageFetcherTest : public testing::Test {
 protected:
  wire::ImageHead head() {
    return {.at = {LogIndex{7}, Term{1}},
            .page_bytes = 4096,
            .main_bytes = kMainBytes,
            .membership = raft::encode({{raft::Member{NodeId{"a"}, "a:1", true}}})};
  }
  // Fetches from `from` as often as it is offered for a second, answering as told; how many asks
  // for a head came.
  int heads_asked_in_a_second(const std::string& from, const wire::ImageHead& head,
                              const std::string& data) {
    int heads = 0;
    for (const TimePoint end = clock_.now() + seconds(1); clock_.now() < end;) {
      fetcher_->fetch(NodeId{from}, LogIndex{1});
      for (const auto& ask : std::exchange(asks_, {})) {
        wire::ImageReply reply{.id = ask.id, .session = 1};
        if (ask.session == 0) {
          ++heads;
          reply.kind = wire::ImageReply::Kind::head;
          reply.head = head;
        } else {
          reply.kind = wire::ImageReply::Kind::piece;
          reply.hash = hash64(std::string(ask.bytes, 'x'));
          reply.data = data.empty() ? wire::compress(std::string(ask.bytes, 'x')) : data;
        }
        fetcher_->on_reply(NodeId{from}, reply);
      }
      clock_.advance(milliseconds(1));
      while (turns_.waiting() > 0 && asks_.empty() && clock_.now() < end) turns_.run_next();
    }
    return heads;
  }
  ManualEnv world_;
  ManualClock& clock_ = world_.clock;
  ManualTurns& turns_ = world_.turns;
  std::vector<wire::ImageAsk> asks_;
  int fetched_ = 0;
  std::optional<ImageFetcher> fetcher_{
      std::in_place, world_.env, ImageFetcher::Options{.run = 1, .piece_bytes = 4096},
      [this](const NodeId&, wire::FrameBody body) {
        asks_.push_back(std::get<wire::ImageAsk>(body));
      },
      [this](const auto& fetched) { fetched_ += fetched ? 1 : 0; }};
};

TEST_F(ImageFetcherTest, impossible_label_is_refused_once_and_its_sender_left_alone) {
  wire::ImageHead odd = head();
  odd.main_bytes -= 100;
  int heads = 0;
  for (int i = 0; i < 30; ++i) heads += heads_asked_in_a_second("b", odd, "");
  EXPECT_GE(heads, 4);
  EXPECT_LE(heads, 5);  // after 1, 2, 4, 8 seconds
  EXPECT_EQ(world_.log.count("invalid metadata"), heads);
  // Others are asked meanwhile.
  EXPECT_EQ(heads_asked_in_a_second("c", odd, ""), 1);
}

TEST_F(ImageFetcherTest, piece_that_never_unpacks_ends_the_attempt) {
  EXPECT_EQ(heads_asked_in_a_second("b", head(), "spoiled"), 1);
  EXPECT_FALSE(fetcher_->busy());
  EXPECT_EQ(world_.log.count("failed verification"), 1);
}

TEST_F(ImageFetcherTest, files_that_are_no_database_are_refused) {
  EXPECT_EQ(heads_asked_in_a_second("b", head(), ""), 1);
  EXPECT_FALSE(fetcher_->busy());
  EXPECT_EQ(fetched_, 0);
  EXPECT_EQ(world_.log.count("not a Lockstep database"), 1);
}

TEST_F(ImageFetcherTest, head_is_accepted_although_it_was_asked_for_again_meanwhile) {
  fetcher_->fetch(NodeId{"b"}, LogIndex{1});
  while (asks_.size() < 3) turns_.run_next();
  fetcher_->on_reply(
      NodeId{"b"},
      {.id = asks_.at(0).id, .session = 1, .kind = wire::ImageReply::Kind::head, .head = head()});
  turns_.run_next();  // The fetcher first measures the room on its disk.
  EXPECT_EQ(world_.log.count("receiving the snapshot"), 1);
}

// Seed 310000080: the answer to a reminder was taken for a sign of life, and for nothing else.
TEST_F(ImageFetcherTest,
       sender_is_reminded_while_pieces_are_late_and_may_say_that_they_never_come) {
  fetcher_->fetch(NodeId{"b"}, LogIndex{1});
  fetcher_->on_reply(
      NodeId{"b"},
      {.id = asks_.at(0).id, .session = 1, .kind = wire::ImageReply::Kind::head, .head = head()});
  TimePoint asked_at = clock_.now();
  std::optional<wire::ImageAsk> reminder;
  for (const TimePoint end = clock_.now() + seconds(9); clock_.now() < end;) {
    ASSERT_GT(turns_.waiting(), 0u);
    turns_.run_next();
    ASSERT_LT(clock_.now() - asked_at, seconds(3));
    for (const auto& ask : std::exchange(asks_, {})) {
      asked_at = clock_.now();
      if (ask.session != 0 && ask.bytes == 0) reminder = ask;
    }
  }
  ASSERT_TRUE(reminder && fetcher_->busy());
  fetcher_->on_reply(NodeId{"b"}, {.id = reminder->id, .session = 1, .text = "gone"});
  EXPECT_FALSE(fetcher_->busy());
}

TEST_F(ImageFetcherTest, the_chunks_of_a_lost_burst_are_requested_again_at_a_steady_pace) {
  constexpr unsigned kChunks = 8;
  wire::ImageHead large = head();
  large.main_bytes = std::uint64_t{kChunks} * 4096;
  fetcher_->fetch(NodeId{"b"}, LogIndex{1});
  fetcher_->on_reply(
      NodeId{"b"},
      {.id = asks_.at(0).id, .session = 1, .kind = wire::ImageReply::Kind::head, .head = large});
  while (asks_.size() <= kChunks) turns_.run_next();
  asks_.clear();
  const TimePoint lost_at = clock_.now();
  const std::string chunk(4096, 'x');
  for (unsigned answered = 0; answered < kChunks;) {
    ASSERT_LT(clock_.now() - lost_at, seconds(12)) << answered;
    turns_.run_next();
    for (const auto& ask : std::exchange(asks_, {})) {
      if (ask.bytes == 0) continue;
      wire::ImageReply reply{.id = ask.id, .session = 1, .kind = wire::ImageReply::Kind::piece};
      reply.hash = hash64(chunk);
      reply.data = wire::compress(chunk);
      fetcher_->on_reply(NodeId{"b"}, reply);
      ++answered;
    }
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
