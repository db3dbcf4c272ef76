// Cuts a story down to what a broken promise depends on, by telling parts of it.
#pragma once

#include <cstdint>
#include <functional>

#include "sim/run/scenario/story.h"

namespace lockstep::sim {

inline constexpr std::uint64_t kStoryWorlds = 8;

struct TriedStory {
  Story story;
  std::uint64_t broken = 0;  // of kStoryWorlds worlds in which it was told
};
// May give up, with a lower count, once it does not expect `least` worlds to break.
using StoryTrial = std::function<TriedStory(Story story, std::uint64_t least)>;

// A step is left out if the rest breaks as much without it.
TriedStory shorten(TriedStory tried, const StoryTrial& trial);
// Of a chronicle (story_chronicle.h): no fault at all is tried first, then ever longer stretches,
// the newest first, until one breaks most worlds; the best is shortened. If none breaks any, the
// newest faults are told as they were.
TriedStory cut_down(const Story& chronicle, const StoryTrial& trial);

}  // namespace lockstep::sim
