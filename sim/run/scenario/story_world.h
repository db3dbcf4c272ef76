// A story (story.h) as it happens in the simulator: three calm machines, clients at all of them,
// and nothing goes wrong but what the story says. Only what clients can notice counts as a broken
// promise, so that the same can be seen in the real world.
#pragma once

#include "sim/run/scenario/story.h"
#include "sim/run/seed/run.h"

namespace lockstep::sim {

// As run_seed(): the seed decides the rest. SeedReport::swarm says so if a step missed its moment.
SeedReport tell_story(const Story& story, std::uint64_t seed, const RunOptions& options);

}  // namespace lockstep::sim
