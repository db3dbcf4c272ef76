#include "sim/run/shrink/shrinker.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "sim/run/plan_settings.h"
#include "sim/run/shrink/plan_edits.h"
#include "sim/run/shrink/reductions.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kBatchTrials = 24;  // Each batch starts new worker processes.
constexpr std::uint64_t kNoiseMax = 99'999;
constexpr Duration kEndPrecision = milliseconds(200);
constexpr std::size_t kWindowTrials = 4;
// A reduction is given up after this many failed trials for each part that it could remove. The
// search is more patient while the plan is too long to read at a glance.
constexpr std::size_t kPatience = 6;
constexpr std::size_t kPatienceWhileLong = 40;
constexpr std::size_t kShortPlanFaults = 3;
constexpr std::size_t kShortPlanOperations = 12;

class Shrinker {
 public:
  Shrinker(Trials& trials, FailingPlan start, Duration cpu_limit)
      : trials_(trials), cpu_limit_(cpu_limit), misses_(reductions().size()) {
    adopt(std::move(start));
  }

  Shrunk run() {
    find_end();
    keep_last_period();
    while (has_time() && search()) {
    }
    remove_single_operations();
    Shrunk shrunk{.plan = {}, .reached_limit = !has_time()};
    // The recording names the nodes and times of the actual run, which the plan may not.
    if (const Trial last{current_}; last.plan != best_.plan)
      if (SeedReport report = trials_.run(last); is_accepted(last, report))
        best_ = {last.plan, std::move(report)};
    shrunk.plan = best_.plan;
    shrunk.plan.violates = best_.run.violation->rule;
    shrunk.plan.workload_requests = recording_of(best_.run).workload_requests;
    shrunk.plan.hash = best_.run.hash;
    shrunk.plan.checkpoints = best_.run.checkpoints;
    shrunk.fails_with_other_noise = try_other_noise();
    return shrunk;
  }

 private:
  [[nodiscard]] bool has_time() const { return trials_.cpu_time() < cpu_limit_; }

  void adopt(FailingPlan failing) {
    best_ = std::move(failing);
    current_ = recording_of(best_.run);
    after_heal_ = best_.run.violation->when.time_since_epoch() - heal_time(current_);
    tried_.clear();
  }

  // Most of a short run's cost is in its final checks, which are skipped if the violation does not
  // need them.
  [[nodiscard]] Trial trial_of(Plan plan) const {
    for (PlanStep& step : plan.steps)
      if (step.verb == Verb::workload)
        step.set(Param::length, std::min(step.duration(Param::length), heal_time(plan) - step.at));
    if (best_.run.violation->rule == Rule("no progress").name()) return {std::move(plan)};
    const bool needs_checks = after_heal_ >= Duration::zero();
    return {std::move(plan), needs_checks ? 2 * after_heal_ + seconds(5) : milliseconds(20)};
  }

  void draw_noise(Plan& plan) {
    plan.noise = rng_.between(1, kNoiseMax);
    round_plan(plan);
    for (PlanStep& step : plan.steps)
      if (step.verb == Verb::corrupt && rng_.chance(1, 2))
        step.set(Param::seed, static_cast<std::int64_t>(rng_.between(1, kNoiseMax)))
            .set(Param::skip, 0);
  }

  // The present noise keeps the run the same up to the first change, so it is tried first.
  Trial next_trial(Plan plan) {
    if (!tried_.insert(hash64(plan_text(plan))).second || rng_.chance(1, 4)) draw_noise(plan);
    return trial_of(std::move(plan));
  }

  bool is_accepted(const Trial& trial, const SeedReport& report) {
    if (!trials_.fails_alike(report)) return false;
    return !trials_.has_bug() || !trials_.run({trial.plan, {}, true}).violation;
  }

  struct Outcome {
    std::size_t misses = 0;  // The first trials of the batch.
    bool accepted = false;   // The next one.
  };
  Outcome try_in_order(const std::vector<Trial>& batch) {
    Outcome outcome;
    std::optional<SeedReport> found;
    trials_.run(batch, [&](std::size_t, const SeedReport& report) {
      if (trials_.fails_alike(report) && size_of(recording_of(report)) < size_of(current_))
        found = report;
      else
        ++outcome.misses;
      return !found && has_time();
    });
    if (!found) return outcome;
    outcome.accepted = is_accepted(batch[outcome.misses], *found);
    if (outcome.accepted)
      adopt({batch[outcome.misses].plan, std::move(*found)});
    else
      ++outcome.misses;
    return outcome;
  }

  // The final checks find damage long after it was done. Ending the plan earlier leaves the run
  // the same up to there, so bisection finds that moment.
  void find_end() {
    // What keeps a cluster from making progress in a calm period does so at the end as well.
    if (const PlanStep* calm = current_.find(Verb::calm); calm != nullptr && has_time()) {
      Plan plan = current_;
      end_plan_at(plan, calm->at - nanoseconds(1), calm->at);
      try_in_order({trial_of(std::move(plan))});
    }
    Duration passes = ready_time(current_);
    while (after_heal_ >= Duration::zero() && heal_time(current_) - passes > kEndPrecision &&
           has_time()) {
      const Duration end = std::chrono::floor<milliseconds>((passes + heal_time(current_)) / 2);
      Plan plan = current_;
      end_plan_at(plan, end, end);
      if (!try_in_order({trial_of(std::move(plan))}).accepted) passes = end;
    }
  }

  // The cause is usually close to the end, and short plans are cheap to try.
  void keep_last_period() {
    const Duration ready = ready_time(current_);
    const Duration end = heal_time(current_);
    std::vector<Trial> batch;
    for (Duration kept = milliseconds(500); 2 * kept < end - ready; kept *= 2) {
      for (std::size_t i = 0; i < kWindowTrials; ++i) {
        Plan plan = current_;
        remove_period(plan, ready, end - kept, i % 2 == 0);
        draw_noise(plan);
        batch.push_back(trial_of(std::move(plan)));
      }
    }
    if (has_time()) try_in_order(batch);
  }

  // The search draws its cuts at random, and can give up before it has tried each operation.
  void remove_single_operations() {
    for (std::size_t i = current_.steps.size(); i-- > 0 && has_time();) {
      if (i >= current_.steps.size() || !is_operation(current_.steps[i].verb)) continue;
      Plan plan = current_;
      plan.steps.erase(plan.steps.begin() + static_cast<std::ptrdiff_t>(i));
      try_in_order({trial_of(std::move(plan))});
    }
  }

  // Reductions that have failed less often are drawn more often. Zero: it is given up.
  [[nodiscard]] std::uint64_t weight_of(std::size_t kind, std::size_t parts,
                                        std::size_t misses) const {
    const bool is_essential = reductions()[kind].is_essential;
    const bool is_long = count_faults(current_) > kShortPlanFaults ||
                         count_operations(current_) > kShortPlanOperations;
    const std::size_t patience = is_essential && is_long ? kPatienceWhileLong : kPatience;
    if (parts == 0 || misses >= patience * (parts + 1)) return 0;
    return 1 + (is_essential ? 3'000 : 1'000) / (4 + misses);
  }

  // Tries one batch of reductions. False: all are given up.
  bool search() {
    std::vector<std::size_t> parts;
    for (const Reduction& each : reductions()) parts.push_back(each.parts(current_));
    std::vector<std::size_t> misses = misses_;
    std::vector<std::size_t> kinds;
    std::vector<Trial> batch;
    while (batch.size() < kBatchTrials) {
      std::vector<std::uint64_t> sums;
      for (std::size_t kind = 0; kind < parts.size(); ++kind)
        sums.push_back((kind == 0 ? 0 : sums.back()) + weight_of(kind, parts[kind], misses[kind]));
      if (sums.back() == 0) break;
      const auto kind = static_cast<std::size_t>(
          std::ranges::upper_bound(sums, rng_.below(sums.back())) - sums.begin());
      // Large cuts come first, as in delta debugging.
      const auto finest = static_cast<std::size_t>(std::bit_width(parts[kind]) - 1);
      const std::size_t deepest = std::min(finest, (1 + misses[kind]++) / 2);
      std::size_t level = std::min<std::size_t>(deepest, rng_.below(deepest + 2));
      if (rng_.chance(1, 2)) level = std::min<std::size_t>(level, rng_.below(3));
      Plan plan = current_;
      reductions()[kind].apply(plan, static_cast<unsigned>(level), rng_);
      kinds.push_back(kind);
      batch.push_back(next_trial(std::move(plan)));
    }
    const Outcome outcome = try_in_order(batch);
    for (std::size_t i = 0; i < outcome.misses; ++i) ++misses_[kinds[i]];
    if (!outcome.accepted) return !batch.empty();
    // A smaller plan gives the reductions that failed another chance.
    const std::size_t kind = kinds[outcome.misses];
    misses_[kind] /= 2;
    if (reductions()[kind].is_essential)
      for (std::size_t& count : misses_) count -= count / 8;
    return true;
  }

  std::size_t try_other_noise() {
    std::vector<Trial> batch(kRobustnessTrials, trial_of(best_.plan));
    for (std::size_t i = 0; i < batch.size(); ++i) batch[i].plan.noise += i + 1;
    std::size_t failed = 0;
    trials_.run(batch, [&](std::size_t, const SeedReport& report) {
      failed += trials_.fails_alike(report) ? 1 : 0;
      return true;
    });
    return failed;
  }

  Trials& trials_;
  const Duration cpu_limit_;
  Rng rng_{1};
  FailingPlan best_;
  Plan current_;                     // The recording of the best plan's run, which reductions edit.
  Duration after_heal_{};            // How long after `heal` its violation came; may be negative.
  std::set<std::uint64_t> tried_;    // Hashes of the reductions of `current_` so far.
  std::vector<std::size_t> misses_;  // For each of reductions().
};

}  // namespace

Shrunk shrink(Trials& trials, FailingPlan start, Duration cpu_limit) {
  return Shrinker(trials, std::move(start), cpu_limit).run();
}

}  // namespace lockstep::sim
