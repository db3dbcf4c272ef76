// Finds a story (story.h) that breaks a promise, and tells it as shortly as it still does. Of the
// real world: it runs sweeps.
#pragma once

#include <optional>

#include "sim/run/options.h"
#include "sim/run/scenario/story_cut.h"
#include "sim/run/seed/run.h"

namespace lockstep::sim {

struct FoundStory {
  TriedStory tried;
  SeedReport run;  // that it was taken from, with its violation
};

// The story of a seed that fails is the one that it drew (SimOptions::draws_stories), or the faults
// of its ordinary run, cut down. The first is taken that breaks a promise in half of all worlds:
// what needs luck here needs more of it elsewhere. If there is none, the best; nothing if no seed
// fails. Errc::io: there is no room for a temporary file.
Result<std::optional<FoundStory>> find_story(const SimOptions& options);

}  // namespace lockstep::sim
