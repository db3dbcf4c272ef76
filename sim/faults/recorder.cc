#include "sim/faults/recorder.h"

#include <algorithm>
#include <chrono>
#include <ranges>
#include <utility>

#include "base/check.h"
#include "sim/faults/operations.h"

namespace lockstep::sim {
namespace {

constexpr Duration kHealMargin = milliseconds(300);

}  // namespace

std::optional<std::size_t> working_leader(World& world) {
  const auto leader = world.leader();
  if (!leader || world.machine(*leader).paused()) return std::nullopt;
  std::size_t reached = 0;
  for (std::size_t i = 0; i < world.swarm().nodes; ++i)
    if (!world.network().is_cut(*leader, i) && !world.network().is_cut(i, *leader)) ++reached;
  return 2 * reached > world.swarm().nodes ? leader : std::nullopt;
}

Trigger trigger_of(Promise promise) {
  if (promise == Promise::vote) return Trigger::vote;
  if (promise == Promise::append_ack) return Trigger::ack;
  return promise == Promise::read_round ? Trigger::read_round : Trigger::snapshot_request;
}

Trigger trigger_of_sync(std::string_view file) {
  if (file.contains("log-")) return Trigger::none;
  if (file == "vote") return Trigger::vote_sync;
  return file == "db.sqlite" ? Trigger::database_sync : Trigger::file_sync;
}

void PlanRecorder::begin(World& world, Plan plan) {
  *this = {};
  world_ = &world;
  plan_ = std::move(plan);
  plan_.steps.clear();
  plan_.checkpoints.clear();
  plan_.hash.reset();
  plan_.workload_requests = 0;
}

Cause PlanRecorder::saw(Trigger trigger, std::size_t node, std::string_view message) {
  const TimePoint now = world_->now();
  // A step that waits for an election takes whichever node wins it.
  Seen& seen = seen_[{trigger, trigger == Trigger::elected ? 0 : node, message}];
  if (seen.latest != now) seen = {.earlier = seen.latest, .latest = now, .count = 0};
  const TimePoint earlier = std::max(seen.earlier, settled_ < now ? settled_ : seen.earlier);
  const Duration before = std::min((now - earlier) / 2, kArmedBeforeMax);
  TimePoint since = now - before;
  const TimePoint rounded(std::chrono::ceil<milliseconds>(since.time_since_epoch()));
  if (rounded < now) since = rounded;
  if (trigger == Trigger::elected) settled_ = now;
  return {.trigger = trigger,
          .node = node,
          .time = now,
          .since = since,
          .nth = ++seen.count,
          .leader = trigger == Trigger::elected ? node : working_leader(*world_)};
}

void PlanRecorder::add(PlanStep step, const Cause& cause) {
  const TimePoint now = world_->now();
  step.line = 0;
  step.at = (cause.trigger == Trigger::none ? now : cause.since).time_since_epoch();
  step.leader = cause.trigger == Trigger::none ? working_leader(*world_) : cause.leader;
  if (step.verb < Verb::kill) step.leader.reset();
  if (step.verb == Verb::ready) settled_ = now;
  step.role = NodeRole::none;
  if (cause.trigger != Trigger::message)
    step.set(Param::on, static_cast<std::int64_t>(cause.trigger)).set(Param::message, 0);
  for (const Param param : {Param::of, Param::nth, Param::after, Param::wait}) step.set(param, 0);
  if (cause.trigger != Trigger::none) {
    const bool is_own = step.nodes == std::uint64_t{1} << cause.node;
    if (!is_own && cause.trigger != Trigger::elected) step.set_index(Param::of, cause.node);
    step.set(Param::nth, cause.nth > 1 ? cause.nth : 0).set(Param::after, now - cause.time);
  }
  plan_.steps.push_back(std::move(step));
}

void PlanRecorder::set_checkpoint(std::size_t step, std::uint64_t hash) {
  checkpoints_.resize(std::max(checkpoints_.size(), step + 1));
  checkpoints_[step] = static_cast<std::uint16_t>(hash);
}

std::uint64_t PlanRecorder::other_requests() const {
  return world_->clients().requests_sent() - operation_requests_;
}

void PlanRecorder::count_requests(bool counts) {
  if (counted_from_) plan_.workload_requests += other_requests() - *counted_from_;
  counted_from_.reset();
  if (counts) counted_from_ = other_requests();
}

PlanStep& PlanRecorder::step_of(const Task& task) {
  const auto newest_first = std::views::reverse(plan_.steps);
  const auto found = std::ranges::find(newest_first, task.value,
                                       [](const PlanStep& step) { return step.get(Param::op); });
  CHECK(found != newest_first.end());
  return *found;
}

void PlanRecorder::invoked(const Task& task, bool unified) {
  add(operation_step(task, unified));
}

void PlanRecorder::retries(const Task& task, Duration pause) {
  step_of(task).delays.push_back({task.machine, pause});
}

void PlanRecorder::reuses_key(const Task& task, std::size_t machine) {
  step_of(task).set_index(Param::reuse_key, machine);
}

void PlanRecorder::cancels(std::uint64_t choice) {
  // 840 is a multiple of every number of pending writes up to 8.
  constexpr std::uint64_t kChoices = 840;
  add(PlanStep{.verb = Verb::cancel_write}.set(Param::seed,
                                               static_cast<std::int64_t>(choice % kChoices)));
}

Plan PlanRecorder::plan(TimePoint end) const {
  Plan plan = plan_;
  if (counted_from_) plan.workload_requests += other_requests() - *counted_from_;
  if (plan.find(Verb::heal) == nullptr)
    plan.steps.push_back(
        {.at = std::chrono::ceil<milliseconds>(end.time_since_epoch()) + kHealMargin,
         .verb = Verb::heal});
  sort_steps(plan.steps);
  // A replay moves later steps by whole milliseconds, so the marker needs no finer time.
  const auto ready = std::ranges::find(plan.steps, Verb::ready, &PlanStep::verb);
  if (ready != plan.steps.end())
    ready->at = std::max<Duration>(std::chrono::floor<milliseconds>(ready->at),
                                   ready == plan.steps.begin() ? Duration() : (ready - 1)->at);
  // A seed injects a few delayed faults even after it has healed all. A replay does not.
  const auto heal = std::ranges::find(plan.steps, Verb::heal, &PlanStep::verb);
  plan.steps.erase(std::remove_if(heal, plan.steps.end(),
                                  [](const PlanStep& step) { return !may_follow_heal(step.verb); }),
                   plan.steps.end());
  return plan;
}

}  // namespace lockstep::sim
