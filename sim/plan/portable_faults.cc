#include "sim/plan/portable_faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "sim/plan/scenario.h"

namespace lockstep::sim {
namespace {

constexpr Duration kDefaultElection = milliseconds(300);
// Clients need this long to write something that the first fault can lose.
constexpr Duration kBeforeFirstFault = milliseconds(300);
// Several elections fit into it. A longer wait shows nothing new, and each run pays for it.
constexpr Duration kScenarioGapMax = milliseconds(1'500);

std::optional<std::int64_t> setting_of(const Plan& plan, std::string_view name) {
  const auto found = std::ranges::find(plan.settings, name, &PlanSetting::name);
  return found == plan.settings.end() ? std::nullopt : std::optional(found->value);
}

std::optional<Verb> portable_verb(const PlanStep& step) {
  switch (step.verb) {
    case Verb::crash_in_io:
      return step.get(Param::power) != 0 ? Verb::power_loss : Verb::kill;
    case Verb::kill:
    case Verb::power_loss:
    case Verb::pause:
    case Verb::partition:
    case Verb::block_inbound:
    case Verb::block_outbound:
      return step.verb;
    default:
      return std::nullopt;
  }
}

// A majority of the voters becomes all nodes, and a minority one node.
void narrow_to_three_nodes(PlanStep& fault, std::size_t voters) {
  if (2 * static_cast<std::size_t>(std::popcount(fault.nodes)) > voters) {
    fault.role = NodeRole::all;
    fault.set(Param::on, 0);
    return;
  }
  const bool hits_leader = fault.leader && (fault.nodes >> *fault.leader & 1) != 0;
  fault.nodes = std::uint64_t{1} << (hits_leader ? *fault.leader : fault.node());
}

class ScenarioBuilder {
 public:
  void add(const PlanStep& fault) {
    end_faults_until(fault.at);
    PlanStep step{.verb = fault.verb, .role = role_of(fault)};
    step.set(Param::on, fault.get(Param::on)).set(Param::one_in, fault.get(Param::one_in));
    const bool is_alone = ends_.size() == ends_.count(FaultGroup::messages);
    add_at(fault.at, step);
    has_lost_leader_ = is_alone && step.role == NodeRole::leader;
    Duration& end = ends_[*fault_group(fault.verb)];
    end = std::max(end, fault.at + fault.duration(Param::length));
  }

  Plan finish() {
    // A file must have a step, and clients need some time.
    if (!last_) add_scenario_step(scenario_, end_step(FaultGroup::messages), seconds(1));
    end_faults_until(Duration::max());
    return std::move(scenario_);
  }

 private:
  static PlanStep end_step(FaultGroup group) {
    return PlanStep{.verb = Verb::end}.set_index(Param::what, static_cast<std::size_t>(group));
  }

  NodeRole role_of(const PlanStep& fault) {
    if (fault.role != NodeRole::none) return fault.role;
    const std::size_t node = fault.node();
    if (node == fault.leader) {
      former_leader_ = node;
      return NodeRole::leader;
    }
    if (node == former_leader_) return NodeRole::former_leader;
    if (!follower_) follower_ = node;
    return node == follower_ ? NodeRole::follower : NodeRole::other_follower;
  }

  void end_faults_until(Duration time) {
    while (!ends_.empty()) {
      const auto first =
          std::ranges::min_element(ends_, {}, [](const auto& each) { return each.second; });
      if (first->second > time) return;
      add_at(first->second, end_step(first->first));
      ends_.erase(first);
    }
  }

  // Elections on real nodes take other times, so a step that followed one waits for it.
  void add_at(Duration time, const PlanStep& step) {
    const Duration gap = last_ ? std::min(time - *last_, kScenarioGapMax) : kBeforeFirstFault;
    const bool awaits = std::exchange(has_lost_leader_, false) && gap >= 2 * kDefaultElection;
    const Duration after = awaits ? gap - kDefaultElection * 3 / 2 : gap;
    add_scenario_step(scenario_, step, std::chrono::floor<milliseconds>(after), awaits);
    last_ = time;
  }

  Plan scenario_ = empty_scenario();
  std::map<FaultGroup, Duration> ends_;  // Of the faults in effect.
  std::optional<Duration> last_;         // The time of the previous step.
  std::optional<std::size_t> former_leader_;
  std::optional<std::size_t> follower_;
  bool has_lost_leader_ = false;  // The previous step struck the leader of a whole cluster.
};

}  // namespace

PortableFaults portable_faults(const Plan& plan) {
  PortableFaults faults;
  const auto omit = [&faults](std::string text) {
    if (std::ranges::count(faults.omitted, text) == 0) faults.omitted.push_back(std::move(text));
  };
  if (plan.machines() != 3) omit(fmt::format("a cluster size of {}", plan.machines()));
  omit("the seed's configuration, delays and workload");
  for (const auto& [verb, name] : {std::pair(Verb::drop_messages, "message_loss_per_10k"),
                                   {Verb::duplicate_messages, "duplicates_per_10k"}})
    if (const std::int64_t share = setting_of(plan, name).value_or(0); share > 0)
      faults.random.push_back(PlanStep{.verb = verb, .role = NodeRole::all}
                                  .set(Param::one_in, 10'000 / share)
                                  .set(Param::length, kForever));

  const Duration election(setting_of(plan, "election_timeout").value_or(kDefaultElection.count()));
  const auto scaled = [election](Duration time) {
    return time * (kDefaultElection / milliseconds(1)) / (election / milliseconds(1));
  };
  const std::uint64_t voters = (std::uint64_t{1} << plan.nodes) - 1;
  for (const PlanStep& step : plan.steps) {
    const auto verb = portable_verb(step);
    if (!verb && is_fault(step.verb)) omit(std::string(verb_info(step.verb).name));
    if (!verb) continue;
    PlanStep fault{
        .at = scaled(step.at), .verb = *verb, .nodes = step.nodes & voters, .leader = step.leader};
    const auto side = static_cast<std::size_t>(std::popcount(fault.nodes));
    if (*verb == Verb::partition && 2 * side > plan.nodes) fault.nodes ^= voters;
    if (fault.nodes == 0) continue;
    fault.set(Param::length, scaled(step.duration(Param::length) + step.duration(Param::restart)));
    if (step.verb == Verb::crash_in_io && step.trigger() == Trigger::log_write)
      fault.set(Param::on, step.get(Param::on));
    PlanStep* const last = faults.timed.empty() ? nullptr : &faults.timed.back();
    if (last != nullptr && last->at == fault.at && last->verb == fault.verb)
      last->nodes |= fault.nodes;
    else
      faults.timed.push_back(std::move(fault));
  }
  for (PlanStep& fault : faults.timed) narrow_to_three_nodes(fault, plan.nodes);
  return faults;
}

std::vector<PlanStep> draw_portable_faults(Rng rng) {
  constexpr std::array kDrawn = {Verb::partition,      Verb::partition, Verb::block_inbound,
                                 Verb::block_outbound, Verb::kill,      Verb::power_loss,
                                 Verb::power_loss,     Verb::pause};
  constexpr std::array kRoles = {NodeRole::leader, NodeRole::leader,   NodeRole::leader,
                                 NodeRole::leader, NodeRole::follower, NodeRole::all};
  const auto draw_span = [&rng] { return Duration(milliseconds(rng.between(5, 120) * 10)); };
  std::vector<PlanStep> faults(rng.between(1, 3));
  Duration time{};
  for (PlanStep& fault : faults) {
    fault.at = time += draw_span();
    fault.verb = kDrawn.at(rng.below(kDrawn.size()));
    fault.role = kRoles.at(rng.below(kRoles.size()));
    fault.set(Param::length, draw_span());
    if (rng.chance(1, 2)) time += fault.duration(Param::length);
  }
  return faults;
}

Plan scenario_of(std::span<const PlanStep> faults) {
  ScenarioBuilder builder;
  for (const PlanStep& fault : faults) builder.add(fault);
  return builder.finish();
}

}  // namespace lockstep::sim
