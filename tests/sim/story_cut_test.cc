#include "sim/run/scenario/story_cut.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace lockstep::sim {
namespace THIS_FILE {

const StoryStep kOneForward{.deed = Deed::repeat, .who = Who::follower, .message = "forward"};
const Story kChronicle{.steps = {{.deed = Deed::repeat, .one_in = 5},
                                 {.deed = Deed::repeat, .who = Who::leader, .message = "append"},
                                 kOneForward,
                                 {.deed = Deed::isolate, .who = Who::leader},
                                 {.awaits_leader = true, .deed = Deed::power, .who = Who::former},
                                 {.deed = Deed::mend},
                                 {.deed = Deed::start},
                                 {.deed = Deed::freeze, .who = Who::follower},
                                 {.deed = Deed::thaw}},
                       .untold = {"wrong clocks"}};

// All worlds break by a story that has so many such steps.
TriedStory cut_for(int count, const std::function<bool(const StoryStep&)>& hurts) {
  return cut_down(kChronicle, [&](const Story& story, std::uint64_t) {
    return TriedStory{story, std::ranges::count_if(story.steps, hurts) >= count ? kStoryWorlds : 0};
  });
}

TEST(StoryCut, a_fault_alone_refers_to_nothing_that_was_cut_away) {
  const TriedStory cut = cut_for(1, [](const StoryStep& step) { return step.deed == Deed::power; });
  ASSERT_EQ(cut.story.steps.size(), 1u);
  EXPECT_EQ(cut.story.steps[0].who, Who::follower);
  EXPECT_FALSE(cut.story.steps[0].awaits_leader);
  EXPECT_EQ(cut.story.untold, kChronicle.untold);
}

TEST(StoryCut, two_faults_that_hurt_together_are_kept_without_those_between) {
  const TriedStory cut = cut_for(2, [](const StoryStep& step) {
    return step.deed == Deed::isolate || step.deed == Deed::freeze;
  });
  EXPECT_EQ(cut.broken, kStoryWorlds);
  EXPECT_EQ(cut.story.steps.size(), 2u);
}

TEST(StoryCut, a_share_of_messages_becomes_the_one_that_hurts) {
  const TriedStory cut =
      cut_for(1, [](const StoryStep& step) { return step.one_in > 0 || step == kOneForward; });
  EXPECT_EQ(cut.story.steps, std::vector{kOneForward});
}

TEST(StoryCut, no_fault_is_blamed_for_what_happens_without_any) {
  const TriedStory cut = cut_for(0, [](const StoryStep&) { return false; });
  EXPECT_TRUE(std::ranges::all_of(cut.story.steps, is_cure, &StoryStep::deed));
}

TEST(StoryCut, what_breaks_nothing_is_told_as_it_was_and_says_so) {
  const TriedStory cut = cut_for(1, [](const StoryStep&) { return false; });
  EXPECT_EQ(cut.broken, 0u);
  EXPECT_EQ(cut.story.steps.size(), 7u) << to_json(cut.story);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
