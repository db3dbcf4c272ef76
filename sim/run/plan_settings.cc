#include "sim/run/plan_settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <functional>
#include <string>
#include <type_traits>
#include <utility>

#include "base/check.h"
#include "sim/check/history/printable.h"
#include "sim/faults/operations.h"
#include "sim/run/setting_conflicts.h"
#include "sim/run/workloads.h"
#include "sim/world/availability.h"
#include "sim/world/settings.h"

namespace lockstep::sim {
namespace {

constexpr auto kFaultGroups = std::to_array<std::string_view>(
    {"message_loss", "duplicates", "late_messages", "stragglers", "bandwidth", "client_loss",
     "drift", "memory_pressure", "discovery", "final_restore"});

Swarm default_swarm() {
  Swarm swarm = calm_swarm();
  swarm.asks_for_grounds = true;
  return swarm;
}

// Empty if there is no such setting.
std::string_view group_of(std::string_view name) {
  static Swarm swarm;
  static const PlanSettings settings(swarm);
  const Setting* setting = settings.find(name);
  return setting == nullptr ? std::string_view() : setting->group;
}

bool has_group(const Plan& plan, std::string_view group) {
  return std::ranges::any_of(
      plan.settings, [group](const PlanSetting& each) { return group_of(each.name) == group; });
}

Status apply_setting(const PlanSettings& settings, const PlanSetting& given) {
  const Setting* setting = settings.find(given.name);
  if (setting == nullptr) {
    std::vector<std::string_view> names;
    for (const Setting& each : settings.all()) names.push_back(each.name);
    return fail(Errc::invalid,
                fmt::format("line {}: no setting is named '{}'; expected one of {}", given.line,
                            check::printable(given.name), fmt::join(names, ", ")));
  }
  const auto text = [setting](std::int64_t value) {
    return setting->is_duration ? plan_duration_text(Duration(value)) : std::to_string(value);
  };
  if (given.is_duration != setting->is_duration || given.value < setting->min ||
      given.value > setting->max)
    return fail(Errc::invalid,
                fmt::format("line {}: {} must be {} from {} to {}", given.line, given.name,
                            setting->is_duration ? "a duration" : "an integer", text(setting->min),
                            text(setting->max)));
  setting->set(given.value);
  return {};
}

Status check_combination(const Plan& plan, const Swarm& swarm) {
  const auto conflict = find_conflict(swarm);
  if (!conflict) return {};
  std::size_t line = 1;
  for (const PlanSetting& each : plan.settings)
    if (group_of(each.name) == conflict->group) line = each.line;
  return fail(Errc::invalid, fmt::format("line {}: {}", line, conflict->rule));
}

// The oracles and the set-up ask the swarm which faults and operations may occur.
void allow_step(const PlanStep& step, Swarm& swarm) {
  constexpr std::pair<Verb, Fault> kFaultOfVerb[] = {{Verb::disk_full, Fault::full_disk},
                                                     {Verb::swap_address, Fault::trade_address},
                                                     {Verb::corrupt, Fault::bit_rot},
                                                     {Verb::swap_binary, Fault::replace_binary},
                                                     {Verb::raise_version, Fault::raise_version},
                                                     {Verb::remove_member, Fault::change_member},
                                                     {Verb::demote, Fault::change_member}};
  for (const auto& [verb, fault] : kFaultOfVerb)
    if (step.verb == verb) swarm.faults[static_cast<std::size_t>(fault)] = 1;
  if (is_operation(step.verb)) swarm.acts[static_cast<std::size_t>(act_of(step.verb))] = 1;
}

}  // namespace

void store_settings(Swarm swarm, Plan& plan) {
  plan.nodes = swarm.nodes;
  plan.learner = swarm.learner;
  Swarm defaults = default_swarm();
  const PlanSettings given(swarm);
  const PlanSettings usual(defaults);
  plan.settings.clear();
  for (const Setting& setting : given.all())
    if (setting.get() != usual.find(setting.name)->get())
      plan.settings.push_back({std::string(setting.name), setting.get(), setting.is_duration});
}

Result<Swarm> plan_swarm(const Plan& plan) {
  Swarm swarm = plan.base_seed ? draw_seed_swarm(*plan.base_seed) : default_swarm();
  swarm.nodes = plan.nodes;
  swarm.learner = plan.learner;
  const PlanSettings settings(swarm);
  for (const PlanSetting& setting : plan.settings) TRY(apply_setting(settings, setting));
  TRY(check_combination(plan, swarm));
  for (const PlanStep& step : plan.steps) {
    allow_step(step, swarm);
    if (step.verb == Verb::workload && find_workload(step.name) == nullptr)
      return fail(Errc::invalid,
                  fmt::format("line {}: no workload is named '{}'; expected one of {}", step.line,
                              check::printable(step.name), fmt::join(workload_names(), ", ")));
  }
  // The generator creates its own tables, and the clients of a scenario must not draw its aliases.
  swarm.weight_of(Act::evolve) = swarm.weight_of(Act::order) = 0;
  if (swarm.draws(Act::any)) limit_generated_sql(swarm);
  return swarm;
}

std::vector<std::string_view> resettable_groups(const Plan& plan) {
  // The seed generator relies on the first group of each pair whenever it uses the second.
  constexpr std::pair<std::string_view, std::string_view> kNeededBy[] = {
      {"snapshot_chunk_bytes", "bandwidth"}, {"election", "bandwidth"},
      {"long_read_workers", "availability"}, {"shutdown_delay", "availability"},
      {"entries", "ballast_bytes"},          {"preemption", "memory_pressure"},
      {"results", "memory_pressure"}};
  const bool loses_disks = plan.find(Verb::lose_disk) != nullptr;
  std::vector<std::string_view> groups;
  // Without its line, a setting would take the value of the base seed and not the default.
  if (plan.base_seed) return groups;
  for (const PlanSetting& setting : plan.settings) {
    const std::string_view group = group_of(setting.name);
    bool is_needed = loses_disks && (group == "bootstrap_expect" || group == "discovery");
    for (const auto& [needed, user] : kNeededBy)
      is_needed = is_needed || (group == needed && has_group(plan, user));
    if (!is_needed && std::ranges::count(groups, group) == 0) groups.push_back(group);
  }
  return groups;
}

void reset_group(Plan& plan, std::string_view group) {
  std::erase_if(plan.settings,
                [group](const PlanSetting& each) { return group_of(each.name) == group; });
}

bool injects_faults(std::string_view group) {
  return std::ranges::count(kFaultGroups, group) > 0;
}

std::size_t count_faults(const Plan& plan) {
  const auto in_use = [&plan](std::string_view group) { return has_group(plan, group); };
  return static_cast<std::size_t>(std::ranges::count_if(plan.steps, is_fault, &PlanStep::verb) +
                                  std::ranges::count_if(kFaultGroups, in_use));
}

std::size_t count_operations(const Plan& plan) {
  return static_cast<std::size_t>(
             std::ranges::count_if(plan.steps, is_operation, &PlanStep::verb)) +
         plan.workload_requests;
}

}  // namespace lockstep::sim
