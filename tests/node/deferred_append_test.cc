// A leader whose log is compacted while it defers an AppendEntries for a lagging follower.
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "node/consensus/consensus.h"
#include "tests/manual_env.h"

namespace lockstep::node {
namespace THIS_FILE {

// The leader "a" is the only voter. The learner "b" has never answered, and no entry is cached.
class DeferredAppend : public testing::Test, public env::Peers {
 protected:
  void SetUp() override {
    auto opened = storage::RaftLog::open(world_.disk, {.segment_bytes = 16U << 10U}).value();
    log_ = std::move(opened.log);
    vote_ = storage::VoteFile::open(world_.disk, NodeId{"a"}).value();
    Consensus::Options options;
    options.raft.self = NodeId{"a"};
    options.raft.message_bytes_max = 10'000;
    options.piece_bytes = options.log_batch_bytes_max = 1U << 20U;
    Consensus::Listener listener;
    listener.apply_more = listener.status_changed = listener.disk_idle = [] {};
    listener.failed = [](const Error& error) { ADD_FAILURE() << error.text; };
    leader_.emplace(
        env::Env{world_.clock, world_.turns, world_.lanes, world_.disk, *this, world_.log},
        std::move(options), *log_, *vote_, std::move(opened.recovered), std::move(listener));
    leader_->start();
    leader_->bootstrap({{{.id = {"a"}, .address = "a:1", .voter = true},
                         {.id = {"b"}, .address = "b:1", .voter = false}}});
    run_until([this] { return leader_->core().role() == raft::Role::leader; });
    while (leader_->core().last_index() < LogIndex{20}) {
      const LogIndex index = propose(std::string(4'000, 'x'));
      run_until([&] { return leader_->core().commit() == index; });
      leader_->applied(index);
    }
    world_.turns.run_for(milliseconds(10));
    sent_.clear();
  }

  // A compaction makes the core probe the follower anew, with the messages of the next proposal.
  void defer_append_after(LogIndex base) {
    leader_->compact(base);
    leader_->defer_next_proposal();
    propose("deferred");
  }
  LogIndex propose(std::string payload) {
    return leader_->propose(raft::EntryKind::pages, Blob(std::move(payload))).value().index;
  }
  template <class Condition>
  void run_until(Condition holds) {
    for (int turns = 0; !holds(); ++turns) {
      ASSERT_LT(turns, 1'000);
      world_.turns.run_next();
    }
  }
  [[nodiscard]] std::vector<LogIndex> entries_sent() const {
    std::vector<LogIndex> indexes;
    for (const raft::Message& message : sent_)
      if (const auto* append = std::get_if<raft::Append>(&message.body))
        for (const raft::Entry& entry : append->entries) indexes.push_back(entry.index);
    return indexes;
  }
  void send(const std::string& /*address*/, std::string bytes) override {
    sent_.push_back(std::get<raft::Message>(wire::decode_frame(bytes).value().body));
  }

  ManualEnv world_;
  std::unique_ptr<storage::RaftLog> log_;
  std::unique_ptr<storage::VoteFile> vote_;
  std::optional<Consensus> leader_;
  std::vector<raft::Message> sent_;
};

TEST_F(DeferredAppend, reads_its_entries_from_the_log) {
  defer_append_after(LogIndex{3});
  world_.turns.run_for(milliseconds(10));
  EXPECT_EQ(entries_sent(), (std::vector{LogIndex{4}, LogIndex{5}}));
}

TEST_F(DeferredAppend, is_dropped_if_its_entries_are_compacted_and_the_follower_gets_a_snapshot) {
  defer_append_after(LogIndex{3});
  leader_->compact(LogIndex{18});
  world_.turns.run_for(milliseconds(10));
  ASSERT_FALSE(entries_sent().empty());
  EXPECT_EQ(entries_sent().front(), LogIndex{19});

  ASSERT_TRUE(leader_->receive({.from = {"b"},
                                .to = {"a"},
                                .term = leader_->core().term(),
                                .body = raft::AppendReply{.rejected = LogIndex{18}}}));
  const auto* offer = std::get_if<raft::ImageOffer>(&sent_.back().body);
  ASSERT_NE(offer, nullptr);
  EXPECT_EQ(offer->at.index, LogIndex{18});
}

TEST_F(DeferredAppend, a_read_of_compacted_entries_fails_a_check_while_their_segment_remains) {
  leader_->compact(LogIndex{19});
  EXPECT_DEATH(leader_->fetch(LogIndex{19}, LogIndex{20}, 1, [](const auto&) {}), "first_index");
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
