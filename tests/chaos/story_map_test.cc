#include "chaos/story_map.h"

#include <gtest/gtest.h>

namespace lockstep::chaos {
namespace {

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
  EXPECT_TRUE(mapped.error().text.starts_with("step 2, power: not mappable"));
}

}  // namespace
}  // namespace lockstep::chaos
