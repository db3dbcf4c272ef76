#include "sim/oracles/leader_clocks.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace lockstep::sim {
namespace THIS_FILE {

TimePoint at_ms(std::int64_t ms) {
  return TimePoint(milliseconds(ms));
}

// The clock of term 1 starts at 5,000 and is set back by a second at 100 ms. Term 2 begins at 200
// ms with a clock at 3,000.
bool accepts(std::int64_t stamp, std::int64_t from_ms, std::int64_t to_ms) {
  LeaderClocks clocks;
  for (std::int64_t ms = 0; ms < 300; ms += 10)
    clocks.read(at_ms(ms), Term{ms < 200 ? 1U : 2U},
                WallTime{ms + (ms < 100   ? 5'000
                               : ms < 200 ? 4'000
                                          : 2'800)});
  return clocks.objection(WallTime{stamp}, at_ms(from_ms), at_ms(to_ms)).empty();
}

TEST(LeaderClocks, a_write_has_a_time_between_its_request_and_its_response) {
  EXPECT_TRUE(accepts(5'030, 20, 40));
  EXPECT_FALSE(accepts(5'010, 20, 40));
  EXPECT_FALSE(accepts(5'050, 20, 40));
}

TEST(LeaderClocks, only_the_same_leader_may_keep_a_time_after_its_clock_was_set_back) {
  EXPECT_TRUE(accepts(5'090, 120, 140));
  EXPECT_FALSE(accepts(5'090, 220, 240));
  EXPECT_TRUE(accepts(3'030, 220, 240));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
