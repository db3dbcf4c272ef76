// Overlapping read rounds, the quorum of a leader and an asker, and how followers hear of commits.
#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bugs.h"
#include "cluster.h"

namespace lockstep::raft::test {
namespace THIS_FILE {

using Ids = std::vector<RequestId>;

// Node a leads. Messages move only when a test says so.
class Reads : public testing::Test {
 protected:
  void TearDown() override { switch_bug_on(Bug::none); }

  void elect(const Membership& membership) {
    cluster_.emplace(Options{});
    granted_.clear();
    cluster_->on_effects = [this](const Host&, const Effects& effects) {
      for (const ReadGranted& read : effects.reads) granted_.push_back(read.id);
    };
    cluster_->found(membership);
    cluster_->advance(seconds(1));
    cluster_->deadline(a_);
    while (core(a_).role() != Role::leader) ASSERT_TRUE(move());
    core(a_).limit_read_rounds(3);
  }
  void start(const Membership& membership = voters({"a", "b", "c"})) {
    elect(membership);
    settle();
  }
  bool move() {
    for (const auto& [id, host] : cluster_->hosts())
      if (cluster_->persist(id)) return true;
    if (cluster_->network().empty()) return false;
    cluster_->deliver(0);
    return true;
  }
  void settle() {
    while (move()) {
    }
  }
  // Delivers the oldest message on this link.
  void deliver(const NodeId& from, const NodeId& to) {
    const auto& network = cluster_->network();
    for (std::size_t i = 0; i < network.size(); ++i)
      if (network[i].from == from && network[i].to == to) return cluster_->deliver(i);
    FAIL() << "no message from " << from.value << " to " << to.value;
  }
  Core& core(const NodeId& id) { return *cluster_->host(id).core; }
  TimePoint now() { return cluster_->now(); }
  void read(RequestId id, const std::optional<Asker>& asker = {}) {
    cluster_->oracle().read_asked(id);
    cluster_->step(a_, [&](Core& at, Effects& out) { at.read(now(), id, out, asker); });
  }
  Asker asker(const NodeId& id) { return {id, core(id).term_for_reads()}; }
  Position propose() {
    cluster_->step(a_, [&](Core& at, Effects& out) { at.propose(now(), {{0, Blob("x")}}, out); });
    return {core(a_).last_index(), core(a_).term()};
  }
  void await(LogIndex index) {
    cluster_->step(a_, [&](Core& at, Effects& out) { at.commit_awaited(now(), b_, index, out); });
  }
  void report(const NodeId& from, Position position) {
    cluster_->step(b_,
                   [&](Core& at, Effects& out) { at.commit_reported(now(), from, position, out); });
  }
  // The asker that `arrange` returns needs a round, and needs none with `bug`.
  void expect_round(const char* bug, const std::function<Asker()>& arrange) {
    read(1, arrange());
    EXPECT_EQ(granted_, Ids{});
    switch_bug_on(bug_from_name(bug).value());
    read(1, arrange());
    EXPECT_EQ(granted_, Ids{1});
  }

  const NodeId a_{"a"};
  const NodeId b_{"b"};
  const NodeId c_{"c"};
  std::optional<Cluster> cluster_;
  Ids granted_;
};

TEST_F(Reads, rounds_overlap_up_to_the_limit_and_each_needs_its_own_answer) {
  start();
  for (RequestId id = 1; id <= 5; ++id) {
    read(id);
    cluster_->advance(kReadSpacing);
  }
  EXPECT_EQ(cluster_->network().size(), 2 * 3U);
  for (const Ids& expected : {Ids{1}, Ids{1, 2}, Ids{1, 2, 3}, Ids{1, 2, 3, 4, 5}}) {
    deliver(a_, b_);
    deliver(b_, a_);
    EXPECT_EQ(granted_, expected);
  }
}

TEST_F(Reads, that_follow_closely_share_a_round_which_a_deadline_starts) {
  start();
  for (RequestId id = 1; id <= 3; ++id) read(id);
  EXPECT_EQ(cluster_->network().size(), 2U);
  EXPECT_EQ(cluster_->host(a_).deadline, now() + kReadSpacing);
  cluster_->network().clear();
  cluster_->advance(kReadSpacing);
  cluster_->deadline(a_);
  deliver(a_, b_);
  deliver(b_, a_);
  EXPECT_EQ(granted_, (Ids{1, 2, 3}));
}

TEST_F(Reads, of_a_follower_among_three_voters_need_no_message) {
  start();
  read(1, asker(b_));
  EXPECT_EQ(granted_, Ids{1});
  EXPECT_TRUE(cluster_->network().empty());
  EXPECT_EQ(cluster_->oracle().violation(), std::nullopt);
}

TEST_F(Reads, a_delayed_ask_confirms_no_round_of_a_deposed_leader) {
  for (const Bug bug : {Bug::none, bug_named("ask_confirms_round")}) {
    switch_bug_on(bug);
    start();
    const Asker delayed = asker(b_);
    cluster_->oracle().read_asked(1);
    cluster_->advance(seconds(1));
    cluster_->deadline(c_);
    do {
      std::erase_if(cluster_->network(), [this](const Message& each) { return each.to == a_; });
    } while (move());
    ASSERT_GT(core(c_).commit(), core(a_).commit());
    read(2);
    cluster_->step(a_, [&](Core& at, Effects& out) { at.read(now(), 1, out, delayed); });
    EXPECT_EQ(granted_, (bug == Bug::none ? Ids{1} : Ids{1, 2}));
    EXPECT_EQ(cluster_->oracle().violation().has_value(), bug != Bug::none);
  }
}

TEST_F(Reads, an_asker_of_another_term_needs_a_round) {
  expect_round("asker_term_ignored", [this] {
    start();
    return Asker{b_, core(a_).term().next()};
  });
}

TEST_F(Reads, an_asker_waits_for_the_first_commit_of_the_term) {
  expect_round("ask_before_own_commit", [this] {
    elect(voters({"a", "b", "c"}));
    return Asker{b_, core(a_).term()};
  });
}

TEST_F(Reads, an_asker_needs_a_round_while_the_leader_removes_itself) {
  expect_round("removed_leader_counted", [this] {
    start(voters({"a", "b", "c", "d"}));
    cluster_->step(a_,
                   [&](Core& at, Effects& out) { at.change_membership(now(), 9, a_, {}, out); });
    return asker(b_);
  });
}

TEST_F(Reads, a_learner_needs_a_round) {
  expect_round("learner_asker_counted", [this] {
    Membership membership = voters({"a", "b", "c"});
    membership.put({.id = NodeId{"d"}, .address = "d:1", .voter = false});
    start(membership);
    return asker(NodeId{"d"});
  });
}

TEST_F(Reads, an_asker_among_four_voters_needs_a_round) {
  expect_round("two_of_five_confirm", [this] {
    start(voters({"a", "b", "c", "d"}));
    return asker(b_);
  });
}

TEST_F(Reads, an_asker_behind_its_vote_barrier_needs_a_round) {
  expect_round("fenced_asker_counted", [this] {
    start();
    core(b_).set_fence({core(a_).last_index() + 5, core(a_).term().next()});
    return asker(b_);
  });
}

TEST_F(Reads, an_asker_whose_log_has_regressed_needs_a_round) {
  expect_round("rolled_back_asker_counted", [this] {
    start();
    cluster_->crash(b_, 0);
    Host& host = cluster_->host(b_);
    host.log.pop_back();
    host.memory = host.log;
    cluster_->restart(b_, {});
    cluster_->advance(milliseconds(50));
    cluster_->deadline(a_);
    settle();
    EXPECT_TRUE(core(a_).fallen().contains(b_));
    return asker(b_);
  });
}

TEST_F(Reads, only_a_follower_that_waits_hears_of_a_commit_at_once) {
  start();
  const Position first = propose();
  settle();
  EXPECT_LT(core(b_).commit(), first.index);
  await(first.index);
  await(first.index);
  EXPECT_EQ(cluster_->network().size(), 1U);
  settle();
  EXPECT_EQ(core(b_).commit(), first.index);
  EXPECT_LT(core(c_).commit(), first.index);
}

TEST_F(Reads, an_index_far_ahead_is_awaited_for_one_commit_only) {
  start();
  await(LogIndex{1'000'000});
  const Position first = propose();
  settle();
  EXPECT_EQ(core(b_).commit(), first.index);
  propose();
  settle();
  EXPECT_EQ(core(b_).commit(), first.index);
}

TEST_F(Reads, a_reported_commit_takes_effect_when_its_entry_arrives) {
  start();
  const Position entry = propose();
  cluster_->persist(a_);
  deliver(a_, c_);
  cluster_->persist(c_);
  deliver(c_, a_);
  ASSERT_EQ(core(a_).commit(), entry.index);
  report(a_, entry);
  EXPECT_LT(core(b_).commit(), entry.index);
  deliver(a_, b_);
  EXPECT_EQ(core(b_).commit(), entry.index);
}

TEST_F(Reads, a_reported_commit_needs_the_leader_and_the_same_entry) {
  start();
  const Position entry = propose();
  deliver(a_, b_);
  const Position other{entry.index, entry.term.next()};
  report(c_, entry);
  report(a_, other);
  EXPECT_LT(core(b_).commit(), entry.index);
  switch_bug_on(bug_named("reported_commit_unmatched"));
  report(a_, other);
  EXPECT_EQ(core(b_).commit(), entry.index);
}

}  // namespace THIS_FILE
}  // namespace lockstep::raft::test
