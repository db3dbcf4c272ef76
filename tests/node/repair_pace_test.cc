#include "node/health/repair_pace.h"

#include <gtest/gtest.h>

#include <vector>

namespace lockstep::node {
namespace THIS_FILE {

// The pauses, in seconds, of repairs that each hold for `held`.
std::vector<std::int64_t> pauses(RepairPace& pace, TimePoint& now, int count, Duration held) {
  std::vector<std::int64_t> all;
  for (int i = 0; i < count; ++i) {
    const Duration pause = pace.pause_before(now += held);
    all.push_back(pause / seconds(1));
    pace.ended(now += pause + seconds(500));  // an image may take long
  }
  return all;
}

TEST(RepairPace, repairs_that_do_not_hold_become_rare_until_one_does) {
  RepairPace pace;
  TimePoint now{};
  EXPECT_EQ(pauses(pace, now, 13, seconds(1)),
            (std::vector<std::int64_t>{0, 0, 1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300}));
  EXPECT_EQ(pauses(pace, now, 50, seconds(1)).back(), 300);
  EXPECT_EQ(pauses(pace, now, 4, seconds(120)), (std::vector<std::int64_t>{0, 0, 0, 0}));
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
