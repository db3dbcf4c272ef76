#include "node/read/lag.h"

#include <gtest/gtest.h>

namespace lockstep::node {
namespace THIS_FILE {

TimePoint at(int second) {
  return TimePoint(seconds(second));
}

TEST(Lag, a_state_is_as_new_as_the_last_word_that_it_covers) {
  Lag lag;
  EXPECT_EQ(lag.current_at({9}), std::nullopt);
  lag.told(at(1), {5}, {0});
  lag.told(at(2), {5}, {0});
  lag.told(at(3), {8}, {0});
  EXPECT_EQ(lag.current_at({4}), std::nullopt);
  EXPECT_EQ(lag.current_at({7}), at(2));
  EXPECT_EQ(lag.current_at({8}), at(3));
  lag.told(at(4), {6}, {7});
  EXPECT_EQ(lag.current_at({7}), at(2));
  EXPECT_EQ(lag.current_at({8}), at(4));
}

TEST(Lag, what_it_forgets_makes_no_state_newer) {
  Lag lag;
  for (int i = 1; i <= 5'000; ++i) lag.told(at(i), {static_cast<std::uint64_t>(i)}, {0});
  EXPECT_LE(lag.current_at({4'000}).value(), at(4'000));
  EXPECT_EQ(lag.current_at({5'000}), at(5'000));
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
