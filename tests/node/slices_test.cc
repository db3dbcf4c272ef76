// Those who wait for one thing are told in slices.
#include "env/slices.h"

#include <gtest/gtest.h>

#include <numeric>

#include "tests/manual_env.h"

namespace lockstep::node {
namespace THIS_FILE {

TEST(Slices, all_are_told_in_order_and_few_in_a_turn) {
  ManualEnv world;
  std::vector<int> waiters(1000);
  std::iota(waiters.begin(), waiters.end(), 0);
  std::vector<int> told;
  env::in_slices(world.turns, waiters, [&](int each) { told.push_back(each); });
  for (std::size_t before = 0; before < waiters.size(); before = told.size()) {
    if (before > 0) world.turns.run_next();
    ASSERT_GT(told.size(), before);
    ASSERT_LE(told.size(), before + 32);
  }
  EXPECT_EQ(told, waiters);
  EXPECT_EQ(world.turns.waiting(), 0u);
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
