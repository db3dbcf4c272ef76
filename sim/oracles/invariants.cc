#include "sim/oracles/invariants.h"

#include <algorithm>
#include <array>

namespace lockstep::sim {
namespace {

constexpr auto kRunFailures = std::to_array<Invariant>({
    {kCrashed, Topic::liveness, "No CHECK fails, and the process does not crash."},
    {kTimedOut, Topic::liveness, "A seed finishes within its limit of CPU time."},
    {kNotDeterministic, Topic::liveness,
     "Two runs of a seed are identical. Compare two traces made with --kind hash."},
});

constexpr bool is_declared_once(const Invariant& invariant) {
  return std::ranges::count(kInvariants, invariant.rule, &Invariant::rule) == 1;
}
static_assert(std::ranges::all_of(kInvariants, is_declared_once));

}  // namespace

const Invariant* find_invariant(std::string_view rule) {
  for (const Invariant& each : kInvariants)
    if (each.rule == rule) return &each;
  for (const Invariant& each : kRunFailures)
    if (each.rule == rule) return &each;
  return nullptr;
}

}  // namespace lockstep::sim
