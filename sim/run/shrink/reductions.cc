#include "sim/run/shrink/reductions.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <numeric>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/run/plan_settings.h"
#include "sim/run/shrink/plan_edits.h"

namespace lockstep::sim {
namespace {

using Indexes = std::vector<std::size_t>;
// Shorter pauses and faults are not worth a trial.
constexpr Duration kShortEnough = milliseconds(100);
// With more operations than this, smaller limits in the nodes may make some unnecessary.
constexpr std::size_t kFewOperations = 8;

// Some of the numbers below `parts`: neighbours, the first ones, or any.
Indexes pick_some(std::size_t parts, unsigned level, Rng& rng) {
  const std::size_t count = std::max<std::size_t>(1, parts >> level);
  Indexes all(parts);
  std::iota(all.begin(), all.end(), 0);
  const std::uint64_t style = rng.below(4);
  const std::size_t first = style < 2 ? rng.below(parts - count + 1) : 0;
  std::rotate(all.begin(), all.begin() + static_cast<std::ptrdiff_t>(first), all.end());
  if (style == 2 || count == 1)
    for (std::size_t i = 0; i < count; ++i) std::swap(all[i], all[rng.between(i, parts - 1)]);
  all.resize(count);
  return all;
}

Indexes steps_where(const Plan& plan, bool (*is_wanted)(Verb)) {
  Indexes found;
  for (std::size_t i = 0; i < plan.steps.size(); ++i)
    if (is_wanted(plan.steps[i].verb)) found.push_back(i);
  return found;
}

bool is_disruption(Verb verb) {
  return is_fault(verb) || verb == Verb::calm || verb == Verb::reseed || verb == Verb::end;
}
bool is_workload(Verb verb) {
  return verb == Verb::workload;
}

template <bool (*is_wanted)(Verb)>
std::size_t count_steps(const Plan& plan) {
  return steps_where(plan, is_wanted).size();
}

// Drops some of these steps, or all with one verb, or all but those.
template <bool (*is_wanted)(Verb)>
void drop_steps(Plan& plan, unsigned level, Rng& rng) {
  const Indexes steps = steps_where(plan, is_wanted);
  std::vector<bool> dropped(plan.steps.size());
  const Verb verb = plan.steps[steps[rng.below(steps.size())]].verb;
  if (rng.chance(1, 4))
    for (const std::size_t i : steps) dropped[i] = (plan.steps[i].verb == verb) == (level > 1);
  if (std::ranges::count(dropped, true) == 0)
    for (const std::size_t i : pick_some(steps.size(), level, rng)) dropped[steps[i]] = true;
  std::size_t index = 0;
  std::vector<PlanStep> kept;
  for (PlanStep& step : plan.steps)
    if (!dropped[index++]) kept.push_back(std::move(step));
  plan.steps = std::move(kept);
}

Duration whole_ms(Duration span) {
  return std::chrono::floor<milliseconds>(span);
}

Duration draw_within(Duration span, Rng& rng) {
  return milliseconds(rng.below(static_cast<std::uint64_t>(span / milliseconds(1)) + 1));
}

// Only while the plan is long: this drops faults and operations together, and a workload's time.
std::size_t count_periods(const Plan& plan) {
  if (count_faults(plan) + count_operations(plan) <= kFewOperations) return 0;
  return std::min<std::size_t>(
      static_cast<std::size_t>((heal_time(plan) - ready_time(plan)) / kShortEnough), 16);
}

void drop_period(Plan& plan, unsigned level, Rng& rng) {
  const Duration whole = heal_time(plan) - ready_time(plan);
  const Duration length = std::max<Duration>(whole_ms(whole / (2 << level)), kShortEnough / 2);
  // The first and the last period are as likely as all others together.
  const Duration offset =
      std::clamp(whole_ms(draw_within(2 * (whole - length), rng) - (whole - length) / 2),
                 Duration(), whole - length);
  const Duration from = ready_time(plan) + offset;
  remove_period(plan, from, from + length, rng.chance(1, 2));
}

// A rare failure is usually a local event. A part of the plan fails less often than the whole, but
// its trials are cheaper by as much, and a success gains far more than a small cut does.
void keep_period(Plan& plan, unsigned, Rng& rng) {
  const Duration ready = ready_time(plan);
  const Duration whole = heal_time(plan) - ready;
  const Duration length = whole_ms(whole / static_cast<int>(rng.between(2, 6)));
  const Duration later = rng.chance(2, 3) ? Duration() : draw_within(whole - length, rng);
  const Duration end = ready + whole - later;
  if (later > Duration::zero()) end_plan_at(plan, end, end);
  remove_period(plan, ready, end - length, rng.chance(1, 2));
}

// Drops the first or the last part of a workload's time.
void shorten_workload(Plan& plan, unsigned, Rng& rng) {
  const Indexes workloads = steps_where(plan, is_workload);
  PlanStep& step = plan.steps[workloads[rng.below(workloads.size())]];
  const Duration length = std::min(step.duration(Param::length), heal_time(plan) - step.at);
  const Duration dropped = whole_ms(length / static_cast<int>(rng.between(2, 4)));
  if (rng.chance(1, 2)) step.at += dropped;
  step.set(Param::length, length - dropped);
  sort_steps(plan.steps);
}

// The steps after `ready` that are followed by a long pause before `heal`.
Indexes pauses_of(const Plan& plan) {
  Indexes found;
  for (std::size_t i = 0; plan.steps[i].verb != Verb::heal; ++i)
    if (plan.steps[i].at >= ready_time(plan) &&
        plan.steps[i + 1].at - plan.steps[i].at > kShortEnough)
      found.push_back(i);
  return found;
}

void shorten_pauses(Plan& plan, unsigned level, Rng& rng) {
  const Indexes pauses = pauses_of(plan);
  Indexes picked = pick_some(pauses.size(), level, rng);
  std::ranges::sort(picked, std::greater());
  for (const std::size_t i : picked) {
    const Duration from = plan.steps[pauses[i]].at;
    const Duration pause = plan.steps[pauses[i] + 1].at - from;
    const Duration kept = rng.chance(1, 2) ? whole_ms(pause / 4) : kShortEnough / 4;
    remove_period(plan, from + kept, from + pause - kept, true);
  }
}

void reset_settings(Plan& plan, unsigned level, Rng& rng) {
  const auto groups = resettable_groups(plan);
  for (const std::size_t i : pick_some(groups.size(), level, rng)) reset_group(plan, groups[i]);
}

std::vector<std::string_view> random_fault_groups(const Plan& plan) {
  auto groups = resettable_groups(plan);
  std::erase_if(groups, [](std::string_view group) { return !injects_faults(group); });
  return groups;
}

void stop_random_faults(Plan& plan, unsigned level, Rng& rng) {
  const auto groups = random_fault_groups(plan);
  for (const std::size_t i : pick_some(groups.size(), level, rng)) reset_group(plan, groups[i]);
}

// With the smallest limits that a seed may draw, fewer writes fill a log segment or cause a
// snapshot.
void tighten_limits(Plan& plan, unsigned level, Rng& rng) {
  constexpr std::pair<std::string_view, std::int64_t> kSmallest[] = {
      {"segment_bytes", 16 << 10},
      {"snapshot_entries", 3},
      {"checkpoint_wal_bytes", 16 << 10},
      {"trailing_entries", 0}};
  for (const auto& [name, value] : kSmallest) {
    if (rng.chance(1, 2)) continue;
    reset_group(plan, name);
    plan.settings.push_back({std::string(name), value});
  }
  drop_steps<is_operation>(plan, std::max(level, 1u), rng);
}

void remove_node(Plan& plan, std::size_t node, Rng& rng) {
  const std::size_t stand_in = (node + rng.between(1, plan.nodes - 1)) % plan.nodes;
  std::erase_if(plan.steps, [node](const PlanStep& step) {
    return is_fault(step.verb) && step.nodes == std::uint64_t{1} << node && step.leader != node;
  });
  for (PlanStep& step : plan.steps) {
    if (step.verb == Verb::partition) step.nodes &= ~(std::uint64_t{1} << node);
    step.map_nodes([=](std::size_t each) {
      if (each == node) each = stand_in;
      return each > node ? each - 1 : each;
    });
  }
  if (node == plan.nodes)
    plan.learner = false;
  else
    --plan.nodes;
}

std::size_t count_spare_nodes(const Plan& plan) {
  return (plan.learner ? 1 : 0) + (plan.nodes == 5 ? 2 : 0);
}

// Drops the learner, or two of five voters.
void drop_nodes(Plan& plan, unsigned, Rng& rng) {
  if (plan.learner && plan.nodes > 1 && (plan.nodes != 5 || rng.chance(1, 2)))
    return remove_node(plan, plan.nodes, rng);
  // The first node bootstraps the cluster.
  while (plan.nodes > 3) remove_node(plan, rng.between(1, plan.nodes - 1), rng);
  reset_group(plan, "damaged_nodes_max");
  for (PlanSetting& setting : plan.settings)
    if (setting.name == "discovery_expect") setting.value = setting.value == 5 ? 3 : 2;
}

bool needs_message(const PlanStep& step) {
  return is_message_fault(step.verb) || step.verb == Verb::await_message;
}

// Pairs of a step and an optional parameter that it has.
std::vector<std::pair<std::size_t, Param>> details_of(const Plan& plan) {
  constexpr std::array kOptional = {
      Param::min_index,  Param::freshness, Param::backup,    Param::bytes,      Param::rounds,
      Param::db_timeout, Param::unified,   Param::reuse_key, Param::idempotent, Param::via,
      Param::count,      Param::power,     Param::loses,     Param::on,         Param::message};
  std::vector<std::pair<std::size_t, Param>> details;
  for (std::size_t i = 0; i < plan.steps.size(); ++i)
    for (const Param param : kOptional)
      if (plan.steps[i].get(param) != 0 &&
          (param != Param::message || !needs_message(plan.steps[i])))
        details.emplace_back(i, param);
  return details;
}

void drop_details(Plan& plan, unsigned level, Rng& rng) {
  const auto details = details_of(plan);
  for (const std::size_t i : pick_some(details.size(), level, rng)) {
    const auto [index, param] = details[i];
    PlanStep& step = plan.steps[index];
    step.set(param, 0);
    if (param == Param::loses && step.verb == Verb::power_loss) step.verb = Verb::kill;
    if (param == Param::freshness) step.set(Param::strict, 0);
    if (param == Param::idempotent) step.set(Param::reuse_key, 0).delays.clear();
    if (param == Param::on || param == Param::message)
      step.set(Param::of, 0).set(Param::nth, 0).set(Param::after, 0);
  }
}

// Every plan with other noise is rounded, so this is needed only if no such plan failed.
std::size_t count_unrounded(const Plan& plan) {
  Plan rounded = plan;
  round_plan(rounded);
  return rounded == plan ? 0 : 1;
}

constexpr Reduction kReductions[] = {
    {true, count_steps<is_disruption>, drop_steps<is_disruption>},
    {true, count_steps<is_operation>, drop_steps<is_operation>},
    {true, count_steps<is_workload>, drop_steps<is_workload>},
    {true, count_periods, drop_period},
    {true, count_periods, keep_period},
    {true,
     [](const Plan& plan) {
       return count_steps<is_workload>(plan) > 0 && plan.workload_requests > kFewOperations
                  ? kFewOperations
                  : 0;
     },
     shorten_workload},
    {true, [](const Plan& plan) { return random_fault_groups(plan).size(); }, stop_random_faults},
    {true,
     [](const Plan& plan) {
       const std::size_t operations = count_steps<is_operation>(plan);
       return operations > kFewOperations && !plan.base_seed ? kFewOperations : 0;
     },
     tighten_limits},
    {true, count_spare_nodes, drop_nodes},
    {false, [](const Plan& plan) { return resettable_groups(plan).size(); }, reset_settings},
    {false, [](const Plan& plan) { return pauses_of(plan).size(); }, shorten_pauses},
    {false, [](const Plan& plan) { return details_of(plan).size(); }, drop_details},
    {false, count_unrounded, [](Plan& plan, unsigned, Rng&) { round_plan(plan); }},
};

}  // namespace

std::span<const Reduction> reductions() {
  return kReductions;
}

PlanSize size_of(const Plan& plan) {
  const std::size_t other_steps = count_steps<is_workload>(plan) +
                                  count_steps<is_disruption>(plan) - count_steps<is_fault>(plan);
  return {count_faults(plan) + count_steps<is_operation>(plan) + other_steps,
          plan.workload_requests,
          plan.machines(),
          plan.settings.size(),
          details_of(plan).size(),
          static_cast<std::size_t>((heal_time(plan) - ready_time(plan)) / (kShortEnough / 4)),
          count_unrounded(plan)};
}

}  // namespace lockstep::sim
