// The ways in which the shrinker makes a plan smaller. Each draws one smaller plan at random, and
// keeps it within what the fault model allows if the given plan was.
#pragma once

#include <array>
#include <cstddef>
#include <span>

#include "base/rng.h"
#include "sim/plan/plan.h"

namespace lockstep::sim {

struct Reduction {
  // It removes faults, operations or nodes. The others make a plan easier to read.
  bool is_essential;
  // The number of parts that it can remove; zero if it does not apply.
  std::size_t (*parts)(const Plan& plan);
  // Removes about one in 2^`level` of the parts, and at least one. Precondition: there is one.
  void (*apply)(Plan& plan, unsigned level, Rng& rng);
};

std::span<const Reduction> reductions();

// Plans are ordered by this, lexicographically. A reduced plan need not be smaller once it has run,
// because its recording may have other times and more workload requests.
using PlanSize = std::array<std::size_t, 7>;
PlanSize size_of(const Plan& plan);

}  // namespace lockstep::sim
