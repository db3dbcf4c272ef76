#include "sim/run/shrink/causality.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "sim/faults/recorder.h"
#include "sim/run/shrink/plan_edits.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kFutures = 12;
constexpr Duration kFutureLength = seconds(2);
constexpr std::size_t kCoarsePoints = 6;
constexpr std::size_t kPointsMax = 24;
constexpr Duration kWindowPrecision = milliseconds(10);
constexpr std::size_t kWindowStepsMax = 12;
// A fault or request takes a moment to act, so the steps this long before the window are shown too.
constexpr Duration kWindowLead = milliseconds(50);

bool is_certain(const CausalityPoint& point) {
  return point.failed == point.runs;
}
bool is_unlikely(const CausalityPoint& point) {
  return 4 * point.failed <= point.runs && !point.calm_fails;
}

class Futures {
 public:
  explicit Futures(const Plan& run) : run_(run) {
    for (const PlanStep& step : run.steps) {
      last_op_ = std::max(last_op_, step.get(Param::op));
      if (is_operation(step.verb)) operations_.push_back(&step);
      // Whether a disk may be damaged depends on the state of the cluster.
      const bool damages = step.verb >= Verb::corrupt && step.verb <= Verb::restore_disk;
      if (is_fault(step.verb) && !damages) faults_.push_back(&step);
    }
  }

  // Future 0 is calm. Future 1 begins with a power loss on all nodes, which averts whatever has not
  // reached a disk or a client. The others begin with one of the run's faults.
  [[nodiscard]] Plan draw(Duration time, std::size_t number) const {
    Rng rng = Rng(static_cast<std::uint64_t>(time.count())).derive("future", number);
    Plan plan = run_;
    const bool is_healed = time >= heal_time(run_);
    const Duration heal = time + (number == 0 ? Duration() : kFutureLength);
    if (is_healed)
      std::erase_if(plan.steps, [time](const PlanStep& step) { return step.at > time; });
    else
      end_plan_at(plan, time, heal);
    std::vector<PlanStep> added{PlanStep{.at = time, .verb = Verb::reseed}.set(
        Param::seed, static_cast<std::int64_t>(number))};
    if (!is_healed && number > 0) {
      if (time < ready_time(run_)) added.push_back({.at = time, .verb = Verb::ready});
      for (std::size_t i = 0; number == 1 && i < run_.machines(); ++i) {
        added.push_back(step_on(Verb::power_loss, i).set(Param::restart, milliseconds(100)));
        added.back().at = time;
      }
      add_faults(time, rng, added);
      add_operations(time, rng, added);
    }
    plan.steps.insert(plan.steps.end() - (is_healed ? 0 : 1), added.begin(), added.end());
    sort_steps(plan.steps);
    return plan;
  }

 private:
  // As many as the run has in a period of that length.
  [[nodiscard]] std::size_t share_of(std::size_t steps) const {
    const Duration length = std::max(heal_time(run_) - ready_time(run_), kFutureLength);
    return (steps * static_cast<std::size_t>(kFutureLength / milliseconds(1)) - 1) /
               static_cast<std::size_t>(length / milliseconds(1)) +
           1;
  }

  static PlanStep draw_step(const std::vector<const PlanStep*>& steps, Duration time, Rng& rng) {
    PlanStep step = *steps[rng.below(steps.size())];
    step.at = time + Duration(rng.below(static_cast<std::uint64_t>(kFutureLength.count())));
    return step;
  }

  void add_faults(Duration time, Rng& rng, std::vector<PlanStep>& added) const {
    for (std::size_t i = 0; !faults_.empty() && i < share_of(faults_.size()); ++i) {
      added.push_back(draw_step(faults_, time, rng));
      if (i == 0) added.back().at = time;
    }
  }

  void add_operations(Duration time, Rng& rng, std::vector<PlanStep>& added) const {
    for (std::size_t i = 0; !operations_.empty() && i < share_of(operations_.size()); ++i) {
      added.push_back(draw_step(operations_, time, rng));
      added.back().set(Param::op, last_op_ + 1 + static_cast<std::int64_t>(i));
    }
  }

  const Plan& run_;
  std::vector<const PlanStep*> faults_;
  std::vector<const PlanStep*> operations_;
  std::int64_t last_op_ = 0;
};

class Analysis {
 public:
  Analysis(Trials& trials, const FailingPlan& failing)
      : trials_(trials),
        plan_(failing.plan),
        futures_(failing.plan),
        end_(std::chrono::ceil<milliseconds>(failing.run.violation->when.time_since_epoch())) {}

  // The curve need not be monotonic, so a coarse grid comes first. Then both ends of the window are
  // narrowed by bisection.
  Causality run() {
    const Duration last = std::min(end_, heal_time(plan_));
    for (std::size_t i = 0; i <= kCoarsePoints; ++i)
      probe(last * static_cast<int>(i) / static_cast<int>(kCoarsePoints));
    probe(end_);
    while (points_.size() < kPointsMax && refine()) {
    }
    Causality causality = window();
    for (const auto& [time, point] : points_) causality.points.push_back(point);
    for (const PlanStep& step : plan_.steps) {
      const Duration waits = step.trigger() == Trigger::none ? Duration() : kArmedBeforeMax;
      const Duration acts_by = step.at + waits + step.duration(Param::after) + kWindowLead;
      if (acts_by >= causality.likely.value_or(Duration()) && step.at <= causality.certain)
        causality.steps.push_back(step);
    }
    return causality;
  }

 private:
  void probe(Duration exact) {
    const Duration time = std::chrono::floor<milliseconds>(exact);
    if (points_.contains(time)) return;
    CausalityPoint& point = points_[time] = {.time = time, .runs = kFutures};
    // The violation has happened by then, in every future.
    if (time >= end_) {
      point.failed = kFutures;
      point.calm_fails = true;
      return;
    }
    std::vector<Trial> batch;
    for (std::size_t i = 0; i < kFutures; ++i) batch.push_back({futures_.draw(time, i)});
    trials_.run(batch, [&](std::size_t index, const SeedReport& report) {
      // Without later operations, another check may be the first to notice the damage.
      if (index == 0) point.calm_fails = report.violation.has_value();
      if (trials_.fails_alike(report)) ++point.failed;
      return true;
    });
  }

  [[nodiscard]] Causality window() const {
    Causality causality;
    auto point = points_.rbegin();
    for (; point != points_.rend() && is_certain(point->second); ++point)
      causality.certain = point->first;
    while (point != points_.rend() && !is_unlikely(point->second)) ++point;
    if (point != points_.rend()) causality.likely = point->first;
    return causality;
  }

  // Halves the wider of the gaps after `likely` and before `certain`. False: both are narrow.
  bool refine() {
    const Causality known = window();
    std::pair<Duration, Duration> gap;
    if (const auto certain = points_.find(known.certain); certain != points_.begin())
      gap = {std::prev(certain)->first, known.certain};
    if (known.likely) {
      const Duration next = points_.upper_bound(*known.likely)->first;
      if (next - *known.likely > gap.second - gap.first) gap = {*known.likely, next};
    }
    if (gap.second - gap.first <= kWindowPrecision) return false;
    probe((gap.first + gap.second) / 2);
    return true;
  }

  Trials& trials_;
  const Plan& plan_;
  const Futures futures_;
  const Duration end_;
  std::map<Duration, CausalityPoint> points_;
};

}  // namespace

Causality analyse_causality(Trials& trials, const FailingPlan& failing) {
  return Analysis(trials, failing).run();
}

std::string causality_text(const Causality& causality) {
  std::string text =
      "futures that violate the same invariant, by the time at which they branch off:\n";
  for (const CausalityPoint& point : causality.points)
    text += fmt::format("{:>10} s  {:2} of {}  {}{}{}\n", plan_time_text(point.time), point.failed,
                        point.runs, std::string(point.failed, '#'),
                        std::string(point.runs - point.failed, '.'),
                        point.calm_fails ? "  also without further faults" : "");
  const std::string certain = plan_time_text(causality.certain);
  if (causality.likely)
    text += fmt::format("the failure became likely after {} s and was certain at {} s\n",
                        plan_time_text(*causality.likely), certain);
  else
    text += fmt::format("the failure was likely from the start and was certain at {} s\n", certain);
  // Of a long window the faults matter most, and then the last operations.
  std::vector<PlanStep> steps = causality.steps;
  const std::size_t omitted = steps.size() - std::min(steps.size(), kWindowStepsMax);
  while (steps.size() > kWindowStepsMax) {
    const auto operation = std::ranges::find_if(steps, is_operation, &PlanStep::verb);
    steps.erase(operation == steps.end() ? steps.begin() : operation);
  }
  if (!steps.empty())
    text += fmt::format("faults and operations in that window{}:\n",
                        omitted > 0 ? fmt::format(" ({} more are omitted)", omitted) : "");
  for (const PlanStep& step : steps) text += "  " + step_text(step) + "\n";
  return text;
}

std::string causality_json(const Causality& causality) {
  std::vector<std::string> points;
  for (const CausalityPoint& point : causality.points)
    points.push_back(fmt::format(R"({{"time":{},"failed":{},"runs":{},"calm_fails":{}}})",
                                 plan_time_text(point.time), point.failed, point.runs,
                                 point.calm_fails));
  return fmt::format(R"({{"points":[{}],"likely":{},"certain":{}}})", fmt::join(points, ","),
                     plan_time_text(causality.likely.value_or(Duration())),
                     plan_time_text(causality.certain));
}

}  // namespace lockstep::sim
