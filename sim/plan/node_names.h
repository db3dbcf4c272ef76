// NodeNames says which nodes the steps of a plan mean in one replay, simulated or real. Names such
// as n2 follow the leader, and roles such as `follower` are looked up when their step begins.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "sim/plan/plan.h"

namespace lockstep::sim {

class NodeNames {
 public:
  explicit NodeNames(std::size_t voters);

  // Gives the node that leads the name of the plan's leader. A learner keeps its name.
  void follow(std::optional<std::size_t> name, std::optional<std::size_t> leader);
  // The step with nodes in place of names. The node that resolve_role() gave it stays.
  [[nodiscard]] PlanStep on_nodes(PlanStep step) const;

  // The nodes that have the role while `leader` leads. `former_leader` is the node that the role
  // `leader` named last. Of the voters that are neither, `follower` is the first and
  // `other_follower` the last.
  [[nodiscard]] std::vector<std::size_t> holders(NodeRole role,
                                                 std::optional<std::size_t> leader) const;
  // A copy of the step for each node that has its role, or the step itself if it has no role.
  std::vector<PlanStep> resolve_role(const PlanStep& step, std::optional<std::size_t> leader);
  [[nodiscard]] bool is_new_leader(std::optional<std::size_t> leader) const {
    return leader && leader != former_leader_;
  }

 private:
  std::size_t voters_;
  std::vector<std::size_t> nodes_;  // By name.
  std::optional<std::size_t> former_leader_;
};

// Why a step that holds up the plan was given up.
inline constexpr const char* kNoNewLeader = "no new leader was elected";
std::string missing_role_text(const PlanStep& step);
std::string missing_event_text(const PlanStep& step);

}  // namespace lockstep::sim
