// Causality analysis: replays a failing run up to some moment, continues it with other futures, and
// counts how many of them still fail. Where that share jumps, the run did something decisive.
//
// A future has other network and disk delays, and for two seconds other faults and operations,
// drawn from those of the run. Then all faults are healed and the final checks follow.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "sim/run/shrink/trials.h"

namespace lockstep::sim {

struct CausalityPoint {
  Duration time{};
  std::size_t failed = 0;
  std::size_t runs = 0;
  bool calm_fails = false;  // The future without faults and operations violates any invariant.
};

struct Causality {
  std::vector<CausalityPoint> points;  // In the order of their times.
  // The window: the last point before `certain` at which the calm future and at least three
  // quarters of all pass, and the first point from which on all fail. Without `likely`, no point is
  // that low.
  std::optional<Duration> likely;
  Duration certain{};
  std::vector<PlanStep> steps;  // Those of the run that lie in the window or just before it.
};

// `failing` must be a recording: its steps have the times and nodes of its run.
Causality analyse_causality(Trials& trials, const FailingPlan& failing);
// The curve and the window for a terminal, at most 45 lines.
std::string causality_text(const Causality& causality);
// As PageSummary::causality wants it.
std::string causality_json(const Causality& causality);

}  // namespace lockstep::sim
