#include "chaos/nemesis/story_map.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "chaos/shim/bend.h"

namespace lockstep::chaos {
namespace THIS_FILE {

sim::Story story() {
  return {{{.deed = sim::Deed::freeze}, {.deed = sim::Deed::power}}};
}

TEST(StoryMap, each_step_is_exact_or_says_how_it_differs) {
  EXPECT_TRUE(describe_mapping(story()).starts_with(
      "step 1, freeze: exact\nstep 2, power: approximate: the kernel"));
}

TEST(StoryMap, a_step_that_these_nodes_cannot_have_is_named) {
  EXPECT_TRUE(check_mappable(story(), {"process", "disk"}));
  const Status mapped = check_mappable(story(), {"process", "net"});
  ASSERT_FALSE(mapped);
  EXPECT_TRUE(mapped.error().text.starts_with("step 2, power: cannot be replayed"));
}

TEST(StoryMap, what_no_step_could_say_is_named) {
  EXPECT_TRUE(describe_mapping({.steps = {}, .untold = {"wrong clocks"}})
                  .ends_with("no step can express:\n  wrong clocks\n"));
}

TEST(StoryMap, each_point_of_a_story_is_one_of_nodes_that_have_points) {
  for (int i = 0; i < static_cast<int>(sim::Point::count_); ++i)
    EXPECT_EQ(std::ranges::count(kCrashPoints, sim::point_name(static_cast<sim::Point>(i)),
                                 &CrashPoint::name),
              1);
  const sim::Story at_point{{{.who = sim::Who::leader, .at = sim::Point::log_synced}}};
  EXPECT_TRUE(check_mappable(at_point, {"process", "clock"}));
  EXPECT_FALSE(check_mappable(at_point, {"process"}));
}

}  // namespace THIS_FILE
}  // namespace lockstep::chaos
