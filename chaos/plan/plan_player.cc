// When the faults of a plan strike, and which nodes.
#include "chaos/plan/plan_player.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <numeric>
#include <tuple>
#include <utility>

namespace lockstep::chaos {
namespace {

constexpr Duration kTriggerPoll = milliseconds(2);
// An agent in a container heals its node after five seconds without contact.
constexpr Duration kKeepAlive = seconds(1);

}  // namespace

PlanPlayer::PlanPlayer(const sim::Plan& plan, Cluster& cluster, Nemesis& nemesis,
                       Workload& workload, Journal& journal)
    : plan_(plan),
      cluster_(cluster),
      nemesis_(nemesis),
      workload_(workload),
      faults_(map_faults(plan, {cluster.places().size(), nemesis.able()})),
      journal_(journal),
      real_nodes_(sim::kPlanNodesMax) {
  const std::size_t nodes = cluster.places().size();
  nodes_.assign(nodes, {.clogged = std::vector<int>(nodes), .cut = std::vector<bool>(nodes)});
  std::iota(real_nodes_.begin(), real_nodes_.end(), 0);
}

std::vector<std::string> PlanPlayer::limitations() const {
  const std::vector<MappedFault> at_best = map_faults(plan_, {.nodes = nodes_.size()});
  std::vector<std::string> lines;
  for (std::size_t i = 0; i < faults_.size(); ++i) {
    const std::string title = step_title(*faults_[i].step);
    if (faults_[i].omitted != at_best[i].omitted && !faults_[i].omitted.empty())
      lines.push_back(title + ": NOT REPLAYED: " + faults_[i].omitted);
    else if (faults_[i].trigger.kind != at_best[i].trigger.kind)
      lines.push_back(title + ": these nodes cannot wait for its event");
  }
  return lines;
}

Verdict PlanPlayer::play() {
  const auto is_omitted = [](const MappedFault& each) { return !each.omitted.empty(); };
  if (!faults_.empty() && std::ranges::all_of(faults_, is_omitted))
    return {Cause::inconclusive, kNoFaultReplayed};
  // The cluster has formed already, so the time before the first step is skipped.
  Clock::time_point origin = Clock::now() - plan_.steps.front().at;
  auto fault = faults_.begin();
  for (const Step& step : plan_.steps) {
    const MappedFault* const mapped = sim::is_fault(step.verb) ? &*fault++ : nullptr;
    const bool heals = step.verb == sim::Verb::calm || step.verb == sim::Verb::heal;
    if (!heals && (mapped == nullptr || is_omitted(*mapped))) continue;
    sleep_until(origin + step.at);
    if (heals) {
      end_faults();
      add(verdict_, nemesis_.heal());
      if (step.verb == sim::Verb::heal) break;
      (void)nemesis_.await_ready();
      origin = Clock::now() - step.at;
      continue;
    }
    const bool at_election = mapped->trigger.kind == RealTrigger::Kind::election;
    // Asking for the leader takes 200 ms for each paused node.
    Step real =
        at_election ? step : on_real_nodes(step, step.leader ? nemesis_.leader() : std::nullopt);
    const std::lock_guard lock(mutex_);
    if (mapped->trigger.kind != RealTrigger::Kind::none) ++waiting_;
    threads_.emplace_back([this, mapped, real = std::move(real)] { run_fault(*mapped, real); });
  }
  return verdict_;
}

void PlanPlayer::sleep_until(Clock::time_point time) {
  while (time - Clock::now() > kKeepAlive) {
    std::this_thread::sleep_for(kKeepAlive / 2);
    for (std::size_t i = 0; i < nodes_.size(); ++i) std::ignore = cluster_.ask(i, "watch");
  }
  std::this_thread::sleep_until(time);
}

void PlanPlayer::end_faults() {
  {
    // Real events keep other times than simulated ones.
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, sim::kStoryPatience, [this] { return waiting_ == 0; });
    ending_ = true;
  }
  changed_.notify_all();
  for (std::thread& each : threads_) each.join();
  threads_.clear();
  ending_ = false;
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    if (nodes_[i].removed) std::ignore = rejoin(i);
    nodes_[i].wall_ahead_ms = 0;
  }
  workload_.prefer(nodes_.size());
}

bool PlanPlayer::hold(Duration time) {
  std::unique_lock lock(mutex_);
  return !changed_.wait_for(lock, time, [this] { return ending_; });
}

PlanPlayer::Step PlanPlayer::on_real_nodes(Step step, std::optional<std::size_t> leader) {
  const std::lock_guard lock(mutex_);
  if (leader && step.leader && *step.leader < nodes_.size())
    std::swap(real_nodes_[*step.leader], *std::ranges::find(real_nodes_, *leader));
  step.map_nodes([this](std::size_t node) { return real_nodes_[node]; });
  return step;
}

std::optional<std::size_t> PlanPlayer::await_election(std::int64_t count) {
  std::optional<Nemesis::Leader> last = nemesis_.leader_with_term();
  while (hold(kTriggerPoll)) {
    const auto now = nemesis_.leader_with_term();
    if (!now || (last && now->term <= last->term)) continue;
    if (--count <= 0) return now->node;
    last = now;
  }
  return std::nullopt;
}

bool PlanPlayer::await_trigger(const MappedFault& fault, Step& step) {
  const std::int64_t nth = std::max<std::int64_t>(step.get(sim::Param::nth), 1);
  if (fault.trigger.kind == RealTrigger::Kind::election) {
    const auto leader = await_election(nth);
    if (leader) step = on_real_nodes(step, leader);
    return leader.has_value();
  }
  const auto of = step.node(sim::Param::of);
  const std::size_t node = of ? *of : step.node();
  const bool traps = fault.trigger.kind == RealTrigger::Kind::crash_point;
  if (!cluster_.ask(node, traps ? fmt::format("trap {}", fault.trigger.name)
                                : fmt::format("pick none {} 0 0 {}", fault.trigger.name, nth)))
    return false;
  while (!cluster_.ask(node, traps ? "trapped" : "picked"))
    if (!hold(kTriggerPoll)) return false;
  return true;
}

void PlanPlayer::run_fault(const MappedFault& fault, Step step) {
  if (fault.trigger.kind != RealTrigger::Kind::none) {
    const bool occurred = await_trigger(fault, step);
    const std::lock_guard lock(mutex_);
    --waiting_;
    changed_.notify_all();
    if (!occurred)
      return add(verdict_,
                 {Cause::inconclusive, step_title(*fault.step) + ": its event did not occur"});
  }
  if (fault.trigger.kind != RealTrigger::Kind::crash_point) hold(step.duration(sim::Param::after));
  note(step, Stage::asked, step_title(*fault.step));
  inject(step);
}

void PlanPlayer::note(const Step& step, Stage stage, const Result<std::string>& evidence) {
  const std::string name(sim::verb_info(step.verb).name);
  const bool is_of_one = std::has_single_bit(step.nodes) && step.node() < nodes_.size();
  const std::string where = is_of_one ? cluster_.places()[step.node()].name : "all";
  const std::lock_guard lock(mutex_);
  if (evidence) return journal_.note(name, where, stage, *evidence);
  journal_.note_failure(name, where, stage, evidence.error().text);
  if (evidence.error().code == Errc::io)
    add(verdict_, {Cause::infrastructure, evidence.error().text});
}

}  // namespace lockstep::chaos
