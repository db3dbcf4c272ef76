// The shrinker reduces a failing plan while the same invariant fails.
//
// Removing one step changes every later delay and election, so a smaller plan that would fail in
// principle often passes. The shrinker therefore searches, as DEMi does (Scott et al., NSDI 2016):
// it draws reductions at random, tries each with the present noise and later with others, and keeps
// the noise that fails. Its result always reproduces exactly, and is not necessarily minimal.
#pragma once

#include <cstddef>

#include "sim/run/shrink/trials.h"

namespace lockstep::sim {

inline constexpr std::size_t kRobustnessTrials = 20;

struct Shrunk {
  Plan plan;  // With the invariant, the hash and the checkpoints of its run.
  std::size_t fails_with_other_noise = 0;  // Of kRobustnessTrials.
  bool reached_limit = false;
};

// The search ends when it finds nothing more, or when `trials` has used `cpu_limit`. Only in that
// case can the result differ between two calls. With an injected bug, a plan is accepted only if
// it passes without the bug.
Shrunk shrink(Trials& trials, FailingPlan start, Duration cpu_limit);

}  // namespace lockstep::sim
