#include "node/health/comparison.h"

#include <gtest/gtest.h>

namespace lockstep::node {
namespace THIS_FILE {

using Verdict = Comparison::Verdict;

raft::Membership members(int voters, int learners = 0) {
  raft::Membership all;
  for (int i = 1; i <= voters + learners; ++i)
    all.members.push_back({NodeId{"n" + std::to_string(i)}, "h:1", i <= voters});
  return all;
}

// The votes of n1, n2, ... in this order; 0: none.
Comparison::Votes votes(const std::vector<std::uint64_t>& hashes) {
  Comparison::Votes all;
  for (std::size_t i = 0; i < hashes.size(); ++i)
    if (hashes[i] != 0) all.emplace_back(NodeId{"n" + std::to_string(i + 1)}, hashes[i]);
  return all;
}

TEST(Comparison, who_has_what_a_majority_has_is_right_and_any_other_is_damaged) {
  for (const auto& all : {votes({7, 7, 8}), votes({8, 7, 7}), votes({7, 7, 0})}) {
    EXPECT_EQ(Comparison::judge(all, members(3), 7), Verdict::equal);
    EXPECT_EQ(Comparison::judge(all, members(3), 8), Verdict::damaged);
    EXPECT_EQ(Comparison::judge(all, members(3), std::nullopt), Verdict::unknown);
  }
  EXPECT_EQ(Comparison::judge(votes({7, 7, 8, 8, 7}), members(5), 8), Verdict::damaged);
}

TEST(Comparison, without_a_majority_nobody_is_right) {
  for (const std::uint64_t own : {7, 8}) {
    EXPECT_EQ(Comparison::judge(votes({7, 8}), members(2), own), Verdict::undecided);
    EXPECT_EQ(Comparison::judge(votes({7, 8, 0}), members(3), own), Verdict::undecided);
    EXPECT_EQ(Comparison::judge(votes({7, 8, 9}), members(3), own), Verdict::undecided);
    EXPECT_EQ(Comparison::judge(votes({7, 7, 8, 8}), members(4), own), Verdict::undecided);
    EXPECT_EQ(Comparison::judge(votes({7, 7, 8, 0, 0}), members(5), own), Verdict::undecided);
  }
}

TEST(Comparison, too_few_votes_say_nothing) {
  EXPECT_EQ(Comparison::judge({}, members(3), 7), Verdict::unknown);
  EXPECT_EQ(Comparison::judge(votes({7}), members(3), 8), Verdict::unknown);
  EXPECT_EQ(Comparison::judge(votes({7, 7}), members(4), 8), Verdict::unknown);
}

TEST(Comparison, a_vote_counts_once) {
  Comparison::Votes all = votes({7, 8});
  for (int i = 0; i < 3; ++i) all.emplace_back(NodeId{"n2"}, 8);
  EXPECT_EQ(Comparison::judge(all, members(3), 7), Verdict::undecided);
}

TEST(Comparison, who_does_not_vote_is_judged_and_does_not_count) {
  EXPECT_EQ(Comparison::judge(votes({7, 8, 8}), members(1, 2), 8), Verdict::damaged);
  EXPECT_EQ(Comparison::judge(votes({7, 8, 8}), members(1, 2), 7), Verdict::equal);
  EXPECT_EQ(Comparison::judge(votes({7, 8, 8}), members(2, 1), 8), Verdict::undecided);
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
