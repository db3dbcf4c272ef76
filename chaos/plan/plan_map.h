// Which faults of a simulator plan (sim/plan/plan.h) exist on real nodes, and how closely.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "sim/plan/plan.h"

namespace lockstep::chaos {

inline constexpr const char* kNoFaultReplayed = "none of the plan's faults exists on these nodes";

// How a step's `on=` event is noticed on a real node.
struct RealTrigger {
  enum class Kind { none, election, crash_point, message } kind = Kind::none;
  std::string_view name = {};  // Of the crash point, or the type of the message.
};

struct MappedFault {
  const sim::PlanStep* step = nullptr;
  std::string omitted = {};  // Why it is not replayed; empty if it is.
  std::string differs = {};  // From the simulator's fault; empty if it is exact.
  RealTrigger trigger = {};
};

struct RealCluster {
  std::size_t nodes = 0;
  // What its agents can do (chaos/agent/agent.h), or nothing if that is not known yet.
  std::optional<std::set<std::string>> able = {};
};

// The faults, and `await_message`, which also needs something of the agents.
constexpr bool is_mapped(sim::Verb verb) {
  return sim::is_fault(verb) || verb == sim::Verb::await_message;
}
// One element for each such step of `plan`, in its order. They point into `plan`.
std::vector<MappedFault> map_faults(const sim::Plan& plan, const RealCluster& cluster);
// "line 7, 0.469 kill n3 restart=1.2s".
std::string step_title(const sim::Plan& plan, const sim::PlanStep& step);
// A line for each fault, and one for each other part of the plan that real nodes do without.
std::string describe_mapping(const sim::Plan& plan, const RealCluster& cluster);

}  // namespace lockstep::chaos
