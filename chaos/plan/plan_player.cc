// When the faults of a plan strike, and which nodes.
#include "chaos/plan/plan_player.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <tuple>
#include <utility>

#include "sim/plan/fault_names.h"
#include "sim/plan/scenario.h"

namespace lockstep::chaos {
namespace {

constexpr Duration kTriggerPoll = milliseconds(2);
// An agent in a container heals its node after five seconds without contact.
constexpr Duration kKeepAlive = seconds(1);
constexpr Duration kLeaderPoll = milliseconds(10);

// What earlier releases wrote into faults.jsonl for this stage of a step.
std::string_view former_name(const sim::Plan& plan, const sim::PlanStep& step, Stage stage) {
  const auto group = sim::fault_group(step.verb);
  if (plan.is_scenario)
    return stage == Stage::healed && group ? sim::scenario_action(*group)
                                           : sim::scenario_action(step);
  const std::string_view name = sim::verb_info(step.verb).name;
  return step.verb == sim::Verb::pause ? sim::fault_names(name).chaos : name;
}

}  // namespace

PlanPlayer::PlanPlayer(const sim::Plan& plan, Cluster& cluster, Nemesis& nemesis,
                       Workload& workload, Journal& journal)
    : plan_(plan),
      cluster_(cluster),
      nemesis_(nemesis),
      workload_(workload),
      faults_(map_faults(plan, {cluster.places().size(), nemesis.able()})),
      journal_(journal),
      names_(cluster.places().size()) {
  const std::size_t nodes = cluster.places().size();
  nodes_.assign(nodes, {.clogged = std::vector<int>(nodes), .cut = std::vector<bool>(nodes)});
}

std::vector<std::string> PlanPlayer::limitations() const {
  const std::vector<MappedFault> at_best = map_faults(plan_, {.nodes = nodes_.size()});
  std::vector<std::string> lines;
  for (std::size_t i = 0; i < faults_.size(); ++i) {
    const std::string title = step_title(plan_, *faults_[i].step);
    if (faults_[i].omitted != at_best[i].omitted && !faults_[i].omitted.empty())
      lines.push_back(title + ": NOT REPLAYED: " + faults_[i].omitted);
    else if (faults_[i].trigger.kind != at_best[i].trigger.kind)
      lines.push_back(title + ": these nodes cannot wait for its event");
  }
  return lines;
}

std::string PlanPlayer::obstacle() const {
  for (const MappedFault& fault : faults_) {
    const bool lacks_trigger = fault.step->trigger() != sim::Trigger::none &&
                               fault.trigger.kind == RealTrigger::Kind::none;
    if (!plan_.is_scenario || (fault.omitted.empty() && !lacks_trigger)) continue;
    return fmt::format(
        "{}: cannot be replayed: {}", step_title(plan_, *fault.step),
        fault.omitted.empty() ? "these nodes cannot wait for its event" : fault.omitted);
  }
  return "";
}

Verdict PlanPlayer::play() {
  if (const std::string why = obstacle(); !why.empty()) return {Cause::inconclusive, why};
  const auto is_omitted = [](const MappedFault& each) { return !each.omitted.empty(); };
  if (!faults_.empty() && std::ranges::all_of(faults_, is_omitted))
    return {Cause::inconclusive, kNoFaultReplayed};
  // The cluster has formed already, so the time before the first step is skipped.
  Clock::time_point origin = Clock::now() - plan_.steps.front().at;
  auto fault = faults_.begin();
  for (const Step& step : plan_.steps) {
    using enum sim::Verb;
    const MappedFault* const mapped = is_mapped(step.verb) ? &*fault++ : nullptr;
    const bool is_marker = step.verb == calm || step.verb == heal || step.verb == end ||
                           step.verb == sim::Verb::await_leader;
    if (!is_marker && (mapped == nullptr || is_omitted(*mapped))) continue;
    sleep_until(origin + step.at);
    if (step.verb == heal) break;
    if (step.verb == calm) {
      end_faults();
      add(verdict_, nemesis_.heal());
      (void)nemesis_.await_ready();
    } else if (step.verb == end) {
      end_group(static_cast<sim::FaultGroup>(step.choice(sim::Param::what)));
    } else if (!begin(step, mapped)) {
      break;
    }
    if (step.verb == calm || step.verb == end || step.holds_up_plan())
      origin = Clock::now() - step.at;
  }
  end_faults();
  add(verdict_, nemesis_.heal());
  return verdict_;
}

bool PlanPlayer::begin(const Step& step, const MappedFault* mapped) {
  if (mapped == nullptr)
    return await_leader([this](auto leader) { return names_.is_new_leader(leader); }) ||
           miss(step, sim::kNoNewLeader);
  // Asking for the leader takes 200 ms for each paused node, so it is done only where needed.
  const bool at_election = mapped->trigger.kind == RealTrigger::Kind::election;
  std::optional<std::size_t> leader;
  if (step.role == sim::NodeRole::leader)
    await_leader([&leader](auto found) { return (leader = found).has_value(); });
  else if (step.role == sim::NodeRole::follower || step.role == sim::NodeRole::other_follower ||
           (step.leader && !at_election))
    leader = nemesis_.leader();
  std::unique_lock lock(mutex_);
  if (!at_election) names_.follow(step.leader, leader);
  const std::vector<Step> steps = names_.resolve_role(step, leader);
  std::vector<const Active*> started;
  for (const Step& each : steps) {
    Active& active = active_.emplace_back(at_election ? each : names_.on_nodes(each));
    if (mapped->trigger.kind != RealTrigger::Kind::none) ++waiting_;
    active.thread = std::thread([this, mapped, &active] { run_fault(*mapped, active); });
    started.push_back(&active);
  }
  const bool waits = step.trigger() == sim::Trigger::none || step.awaits_event();
  if (step.holds_up_plan() && waits)
    changed_.wait(lock, [&started] { return std::ranges::all_of(started, &Active::has_begun); });
  if (!steps.empty()) return !has_missed_;
  lock.unlock();
  return miss(step, sim::missing_role_text(step));
}

bool PlanPlayer::miss(const Step& step, std::string_view reason) {
  const std::lock_guard lock(mutex_);
  has_missed_ = has_missed_ || step.awaits_event();
  add(verdict_, {Cause::inconclusive, fmt::format("{}: {}", step_title(plan_, step), reason)});
  return false;
}

bool PlanPlayer::await_leader(const std::function<bool(std::optional<std::size_t>)>& is_enough) {
  const Clock::time_point deadline = Clock::now() + sim::kStepWaitMax;
  while (!is_enough(nemesis_.leader())) {
    if (Clock::now() > deadline) return false;
    sleep_until(Clock::now() + kLeaderPoll);
  }
  return true;
}

void PlanPlayer::sleep_until(Clock::time_point time) {
  while (time > kept_alive_ + kKeepAlive) {
    std::this_thread::sleep_until(kept_alive_ + kKeepAlive);
    for (std::size_t i = 0; i < nodes_.size(); ++i) std::ignore = cluster_.ask(i, "watch");
    kept_alive_ = Clock::now();
  }
  std::this_thread::sleep_until(time);
}

// Returns when those faults are healed. One that still waits for its event goes on waiting.
void PlanPlayer::end_group(sim::FaultGroup group) {
  std::unique_lock lock(mutex_);
  for (Active& each : active_)
    each.is_ended = each.has_begun && sim::fault_group(each.step.verb) == group;
  lock.unlock();
  changed_.notify_all();
  for (Active& each : active_)
    if (each.is_ended) each.thread.join();
  lock.lock();
  std::erase_if(active_, [](const Active& each) { return each.is_ended; });
}

void PlanPlayer::end_faults() {
  {
    // Real events keep other times than simulated ones.
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, sim::kStepWaitMax, [this] { return waiting_ == 0; });
    ending_ = true;
  }
  changed_.notify_all();
  for (Active& each : active_) each.thread.join();
  active_.clear();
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

void PlanPlayer::keep(const Step& step, Duration time) {
  std::unique_lock lock(mutex_);
  Active& active =
      *std::ranges::find(active_, &step, [](const Active& each) { return &each.step; });
  active.has_begun = true;
  changed_.notify_all();
  changed_.wait_for(lock, time, [&] { return ending_ || active.is_ended; });
}

std::optional<std::size_t> PlanPlayer::await_election(std::int64_t count,
                                                      Clock::time_point deadline) {
  std::optional<Nemesis::Leader> last = nemesis_.leader_with_term();
  while (hold(kTriggerPoll) && Clock::now() < deadline) {
    const auto now = nemesis_.leader_with_term();
    if (!now || (last && now->term <= last->term)) continue;
    if (--count <= 0) return now->node;
    last = now;
  }
  return std::nullopt;
}

bool PlanPlayer::await_trigger(const MappedFault& fault, Step& step) {
  const std::int64_t nth = std::max<std::int64_t>(step.get(sim::Param::nth), 1);
  const Clock::time_point deadline =
      step.awaits_event() ? Clock::now() + sim::kStepWaitMax : Clock::time_point::max();
  if (fault.trigger.kind == RealTrigger::Kind::election) {
    const auto leader = await_election(nth, deadline);
    const std::lock_guard lock(mutex_);
    names_.follow(step.leader, leader);
    step = names_.on_nodes(step);
    return leader.has_value();
  }
  const auto of = step.node(sim::Param::of);
  const std::size_t node = of ? *of : step.node();
  const bool traps = fault.trigger.kind == RealTrigger::Kind::crash_point;
  const std::string_view fate =
      step.trigger() == sim::Trigger::message ? proxy_fault(step) : "none";
  if (!cluster_.ask(node, traps ? fmt::format("trap {}", fault.trigger.name)
                                : fmt::format("pick {} {} 0 0 {}", fate, fault.trigger.name, nth)))
    return false;
  while (!cluster_.ask(node, traps ? "trapped" : "picked"))
    if (!hold(kTriggerPoll) || Clock::now() > deadline) return false;
  return true;
}

void PlanPlayer::run_fault(const MappedFault& fault, Active& active) {
  Step& step = active.step;
  bool occurred = true;
  if (fault.trigger.kind != RealTrigger::Kind::none) {
    occurred = await_trigger(fault, step) || miss(*fault.step, sim::missing_event_text(step));
    const std::lock_guard lock(mutex_);
    --waiting_;
    changed_.notify_all();
  }
  if (occurred && sim::is_fault(step.verb)) {
    if (fault.trigger.kind != RealTrigger::Kind::crash_point)
      hold(step.duration(sim::Param::after));
    note(step, Stage::asked, step_title(plan_, *fault.step));
    inject(step);
  }
  const std::lock_guard lock(mutex_);
  active.has_begun = true;
  changed_.notify_all();
}

void PlanPlayer::note(const Step& step, Stage stage, const Result<std::string>& evidence) {
  const std::string name(sim::verb_info(step.verb).name);
  const std::string_view former = former_name(plan_, step, stage);
  const bool is_of_one = std::has_single_bit(step.nodes) && step.node() < nodes_.size();
  const std::string where = is_of_one ? cluster_.places()[step.node()].name : "all";
  const std::lock_guard lock(mutex_);
  if (evidence) return journal_.note(name, where, stage, *evidence, former);
  journal_.note_failure(name, where, stage, evidence.error().text, former);
  if (evidence.error().code == Errc::io)
    add(verdict_, {Cause::infrastructure, evidence.error().text});
}

}  // namespace lockstep::chaos
