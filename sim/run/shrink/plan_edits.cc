#include "sim/run/shrink/plan_edits.h"

#include <algorithm>
#include <chrono>
#include <vector>

namespace lockstep::sim {
namespace {

Duration round_duration(Duration span) {
  std::int64_t unit = 1'000;
  while (std::chrono::abs(span).count() / unit >= 1'000) unit *= 10;
  return span / unit * unit;
}

// The parameter that says when the step's effect ends.
Param end_param(const PlanStep& step) {
  return step.get(Param::restart) > 0 ? Param::restart : Param::length;
}

}  // namespace

Duration heal_time(const Plan& plan) {
  return plan.find(Verb::heal)->at;
}

Duration ready_time(const Plan& plan) {
  const PlanStep* const ready = plan.find(Verb::ready);
  return ready == nullptr ? heal_time(plan) : ready->at;
}

void end_plan_at(Plan& plan, Duration time, Duration heal) {
  std::erase_if(plan.steps,
                [time](const PlanStep& step) { return step.at > time || step.verb == Verb::heal; });
  for (PlanStep& step : plan.steps)
    if (step.verb == Verb::workload)
      step.set(Param::length, std::min(step.duration(Param::length), heal - step.at));
  plan.steps.push_back({.at = heal, .verb = Verb::heal});
}

void remove_period(Plan& plan, Duration from, Duration to, bool keep_lasting) {
  const auto moved = [from, to](Duration time) {
    return time <= from ? time : std::max(from, time - (to - from));
  };
  std::vector<PlanStep> steps;
  bool is_ready = false;
  for (PlanStep step : plan.steps) {
    const Duration end = step.at + step.duration(end_param(step));
    const bool is_inside = is_ready && step.at >= from && step.at < to;
    const bool outlasts = end > to && (keep_lasting || step.verb == Verb::workload);
    is_ready = is_ready || step.verb == Verb::ready;
    if (is_inside && !outlasts) continue;
    step.set(end_param(step), moved(end) - moved(step.at));
    step.at = moved(step.at);
    steps.push_back(std::move(step));
  }
  plan.steps = std::move(steps);
}

void round_plan(Plan& plan) {
  Duration earliest{};
  for (PlanStep& step : plan.steps) {
    step.at = std::max<Duration>(earliest, std::chrono::floor<milliseconds>(step.at));
    // The cluster may be ready at any moment of the marker's millisecond.
    earliest = step.at + milliseconds(step.verb == Verb::ready ? 1 : 0);
    for (std::size_t i = 0; i < kParams; ++i)
      if (const auto param = static_cast<Param>(i); param_info(param).type == ParamType::duration)
        step.set(param, round_duration(step.duration(param)));
    for (NodeDelay& each : step.delays) each.delay = round_duration(each.delay);
  }
  for (PlanSetting& setting : plan.settings)
    if (setting.is_duration) setting.value = round_duration(Duration(setting.value)).count();
}

}  // namespace lockstep::sim
