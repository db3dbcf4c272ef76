#include "sim/plan/node_names.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <numeric>
#include <utility>

namespace lockstep::sim {

NodeNames::NodeNames(std::size_t voters)
    : voters_(voters), nodes_(std::max(voters, kPlanNodesMax)) {
  std::iota(nodes_.begin(), nodes_.end(), 0);
}

void NodeNames::follow(std::optional<std::size_t> name, std::optional<std::size_t> leader) {
  if (name && leader && std::max(*name, *leader) < voters_)
    std::swap(nodes_[*name], *std::ranges::find(nodes_, *leader));
}

PlanStep NodeNames::on_nodes(PlanStep step) const {
  const std::uint64_t given = step.nodes;
  step.map_nodes([this](std::size_t name) { return nodes_[name]; });
  if (step.role != NodeRole::none) step.nodes = given;
  return step;
}

std::vector<std::size_t> NodeNames::holders(NodeRole role,
                                            std::optional<std::size_t> leader) const {
  std::vector<std::size_t> found;
  if (role == NodeRole::leader || role == NodeRole::former_leader) {
    if (const auto node = role == NodeRole::leader ? leader : former_leader_)
      found.push_back(*node);
    return found;
  }
  for (std::size_t i = 0; i < voters_; ++i)
    if (role == NodeRole::all || (i != leader && i != former_leader_)) found.push_back(i);
  if (role == NodeRole::all || found.empty()) return found;
  return {role == NodeRole::follower ? found.front() : found.back()};
}

std::vector<PlanStep> NodeNames::resolve_role(const PlanStep& step,
                                              std::optional<std::size_t> leader) {
  if (step.role == NodeRole::none) return {step};
  std::vector<PlanStep> steps;
  for (const std::size_t node : holders(step.role, leader))
    steps.emplace_back(step).nodes = std::uint64_t{1} << node;
  if (step.role == NodeRole::leader && leader) former_leader_ = leader;
  return steps;
}

std::string missing_role_text(const PlanStep& step) {
  return fmt::format("no node had the role {}",
                     kNodeRoleNames.at(static_cast<std::size_t>(step.role)));
}

std::string missing_event_text(const PlanStep& step) {
  if (step.trigger() == Trigger::message)
    return fmt::format("the node sent no {} message", step.message_type());
  if (step.trigger() == Trigger::none) return "";
  return fmt::format("the event {} did not occur",
                     param_info(Param::on).choices.at(step.choice(Param::on)));
}

}  // namespace lockstep::sim
