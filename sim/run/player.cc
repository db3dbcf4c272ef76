#include "sim/run/player.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "base/check.h"
#include "sim/clients/final/final_record.h"
#include "sim/faults/fault_injector.h"
#include "sim/faults/operations.h"
#include "sim/faults/triggers.h"
#include "sim/machine/util/excluded.h"
#include "sim/plan/node_names.h"
#include "sim/run/calm.h"
#include "sim/run/plan_settings.h"
#include "sim/run/user_workload.h"
#include "sim/run/workloads.h"
#include "sim/world/feature.h"

namespace lockstep::sim {
namespace {

constexpr Duration kRollbackPoll = milliseconds(5);
// A seed may heal its faults this long before its workloads end.
constexpr Duration kWorkloadOverrun = seconds(1);
constexpr const char* kTooLate = "dropped, because it could not begin before `calm` or `heal`";
constexpr Duration kLastRequestsBound = seconds(11);
constexpr Duration kScenarioOverrun = milliseconds(700);  // Of its clients, after `heal`.
// A recording has only the time of a step that waited. This sets it apart from the event before it
// and from the next step, so that a replay keeps their order.
constexpr Duration kOwnInstant = nanoseconds(1);

std::string place_of(const Plan& plan, const PlanStep& step) {
  return fmt::format("{} {} ({} at {} s)", plan.line_unit, step.line, verb_info(step.verb).name,
                     plan_time_text(step.at));
}

// About the load that lockstep-chaos puts on real nodes.
void add_scenario_clients(Swarm& swarm) {
  swarm.clients = 6;
  swarm.keys = std::max<std::size_t>(swarm.keys, 5);
  swarm.think_max = milliseconds(20);
  swarm.acts[static_cast<std::size_t>(Act::transaction)] = 8;
  swarm.asks_for_grounds = false;
}

class Player {
 public:
  Player(const Plan& plan, World& world, PlanRecorder* recorder, const UserWorkload* workload)
      : plan_(plan),
        world_(world),
        recorder_(recorder),
        injector_(world, recorder),

        user_clients_(workload != nullptr ? workload->new_clients(world, recorder) : nullptr),
        names_(plan.nodes),
        triggers_(
            world, names_, injector_.messages(),
            [this](const PlanStep& step, const Cause& cause) { inject(step, cause); },
            [this](const PlanStep& step) { warn(step, kTooLate); }) {}

  void play(std::optional<Duration> give_up, SeedReport& report) {
    const PlanStep* const ready = plan_.find(Verb::ready);
    const std::size_t early = ready ? index_of(*ready) : plan_.steps.size();
    schedule(0, early);
    world_.start();
    const bool is_set_up = user_clients_ ? user_clients_->set_up() : form_cluster(world_);
    if (is_set_up && !world_.violations().any()) {
      if (recorder_ != nullptr) recorder_->add({.verb = Verb::ready});
      if (ready != nullptr) follow_ready(*ready);
    }
    for (std::size_t i = early + 1; !is_set_up && i < plan_.steps.size(); ++i)
      if (plan_.steps[i].verb != Verb::heal)
        warn(plan_.steps[i], "dropped, because the cluster did not become ready");
    const PlanStep& heal = *plan_.find(Verb::heal);
    if (is_set_up) reach(heal);
    if (!world_.violations().any()) {
      heal_for_good(give_up);
      const Duration rest = plan_.steps.back().at - heal.at;
      world_.run_until([this] { return is_idle(); }, rest + kLastRequestsBound +
                                                         world_.swarm().client_timeout +
                                                         interactive_bound(world_.swarm()));
      if (user_clients_)
        user_clients_->finish();
      else
        finish_run(world_, record_, is_set_up, report);
    }
    report.counts = record_.counts;
    report.strikes = faults_;
    report.warnings = warnings_;
  }

  [[nodiscard]] Record record() const { return final_record(world_, record_, clients_); }
  // Empty, or the step whose leader or event did not come.
  [[nodiscard]] const std::string& missed() const { return missed_; }

 private:
  [[nodiscard]] std::size_t index_of(const PlanStep& step) const {
    return static_cast<std::size_t>(&step - plan_.steps.data());
  }
  [[nodiscard]] TimePoint time_of(const PlanStep& step) const {
    return TimePoint(step.at + shift_);
  }
  [[nodiscard]] bool is_idle() const {
    return operations_due_ == 0 && (!user_clients_ || user_clients_->is_idle()) &&
           std::ranges::all_of(clients_, [](const auto& client) { return client->is_idle(); });
  }

  void warn(const PlanStep& step, std::string_view text) {
    warnings_[step.line] = fmt::format("{}: {}", place_of(plan_, step), text);
  }

  // Stops at a step that holds up the plan, because the times of the later ones are not known yet.
  void schedule(std::size_t first, std::size_t end) {
    for (std::size_t i = first; i < end && !plan_.steps[i].holds_up_plan(); ++i) {
      const PlanStep& step = plan_.steps[i];
      if (step.verb == Verb::calm || step.verb == Verb::heal) continue;
      if (is_operation(step.verb)) ++operations_due_;
      world_.queue().at(time_of(step), [this, &step] { begin(step); });
    }
  }

  void follow_ready(const PlanStep& ready) {
    using std::chrono::floor;
    shift_ = floor<milliseconds>(world_.now().time_since_epoch()) - floor<milliseconds>(ready.at);
    checkpoint(ready);
    schedule(index_of(ready) + 1, plan_.steps.size());
    count_requests(true);
    for (std::size_t i = 0; plan_.is_scenario && i < world_.swarm().clients; ++i) {
      clients_.push_back(std::make_unique<Client>(world_, record_, i));
      clients_.back()->start(TimePoint::max());
    }
    for (const PlanStep& step : plan_.steps) {
      if (step.holds_up_plan() && !(reach(step) && wait_for(step))) return;
      if (step.verb != Verb::calm || !reach(step)) continue;
      if (recorder_ != nullptr) recorder_->add(step);
      count_requests(false);
      allows_faults_ = false;
      injector_.messages().end_all();
      allows_faults_ = run_calm_period(world_);
      count_requests(true);
    }
  }

  // Carries out a step that holds up the plan, and schedules those after it. False: what it waited
  // for did not come, and the plan continues at `heal`.
  bool wait_for(const PlanStep& step) {
    const bool happened = await(step);
    if (world_.violations().any()) return false;
    const PlanStep& next = happened ? step : *plan_.find(Verb::heal);
    shift_ = world_.now().time_since_epoch() + kOwnInstant - next.at;
    schedule(index_of(next) + 1, plan_.steps.size());
    if (happened) return true;
    warn(step, fmt::format("dropped with all steps up to `heal`, because {}", missed_));
    missed_ = fmt::format("{} {} was not triggered: {}", plan_.line_unit, step.line, missed_);
    return false;
  }

  bool await(const PlanStep& step) {
    const auto comes = [this](const auto& condition, std::string otherwise) {
      bool came = world_.run_until(condition, kStepWaitMax);
      world_.run_for(kOwnInstant);
      came = came && world_.run_until(condition, kStepWaitMax);
      if (!came && !world_.violations().any()) missed_ = std::move(otherwise);
      return came;
    };
    if (step.verb == Verb::await_leader)
      return comes([this] { return names_.is_new_leader(world_.leader()); }, kNoNewLeader);
    const auto has_node = [&] { return !names_.holders(step.role, world_.leader()).empty(); };
    if (step.role != NodeRole::none && !comes(has_node, missing_role_text(step))) return false;
    begin(step);
    if (!step.awaits_event()) return true;
    if (!comes([this] { return !triggers_.holds_up_plan(); }, missing_event_text(step)))
      return false;
    if (step.verb == Verb::await_message) warnings_.erase(step.line);
    return true;
  }

  // Runs until the time of a marker. False: an invariant was violated before.
  bool reach(const PlanStep& marker) {
    world_.run_for(std::max(time_of(marker), world_.now()) - world_.now());
    if (world_.violations().any()) return false;
    checkpoint(marker);
    return true;
  }

  void heal_for_good(std::optional<Duration> give_up) {
    if (recorder_ != nullptr) recorder_->add({.verb = Verb::heal});
    count_requests(false);
    allows_faults_ = false;
    triggers_.disarm();
    injector_.messages().end_all();
    if (plan_.is_scenario)
      for (const auto& client : clients_) client->stop_at(world_.now() + kScenarioOverrun);
    world_.heal();
    if (give_up) world_.queue().after(*give_up, [this] { world_.violations().give_up(); });
  }

  void checkpoint(const PlanStep& step) {
    if (recorder_ != nullptr) recorder_->set_checkpoint(index_of(step), world_.trace().hash());
  }
  void count_requests(bool counts) {
    if (recorder_ != nullptr) recorder_->count_requests(counts);
  }

  void begin(const PlanStep& step) {
    checkpoint(step);
    if (step.verb == Verb::reseed) return reseed(step);
    if (step.verb == Verb::end) return injector_.end(step);
    if (step.trigger() != Trigger::none) {
      // inject() withdraws the warning.
      warn(step, "dropped while it waited for its event");
      for (PlanStep& each : names_.resolve_role(step, world_.leader()))
        triggers_.arm(std::move(each));
      return;
    }
    names_.follow(step.leader, working_leader(world_));
    if (is_operation(step.verb)) return invoke(names_.on_nodes(step));
    if (is_fault(step.verb)) {
      for (const PlanStep& each : names_.resolve_role(step, world_.leader()))
        inject(names_.on_nodes(each), {});
      return;
    }
    PlanStep workload = step;
    workload.set(Param::length,
                 std::min(step.duration(Param::length), until_heal() + kWorkloadOverrun));
    if (recorder_ != nullptr) recorder_->add(workload);
    find_workload(step.name)->start(world_, world_.now() + workload.duration(Param::length));
  }

  [[nodiscard]] Duration until_heal() const {
    return std::max(time_of(*plan_.find(Verb::heal)), world_.now()) - world_.now();
  }

  void reseed(const PlanStep& step) {
    if (recorder_ != nullptr) recorder_->add(step);
    triggers_.cancel_all();
    world_.reseed(static_cast<std::uint64_t>(step.get(Param::seed)));
  }

  void invoke(const PlanStep& step) {
    --operations_due_;
    if (user_clients_) return user_clients_->perform(step);
    Operation operation = operation_of(step);
    if (is_generator_alias(operation.task.act)) {
      if (!world_.swarm().draws(Act::any)) return invoke_generator(step);
      // The SQL grammar reads and analyzes every table, so the generator cannot run beside it.
      operation.task.act = Act::any;
    }
    // A read must not wait for an entry that this run never writes.
    operation.task.min_index =
        std::min<std::uint64_t>(operation.task.min_index, world_.raft_oracle().committed().size());
    auto client = std::ranges::find_if(clients_, [](const auto& each) { return each->is_idle(); });
    if (client == clients_.end()) {
      clients_.push_back(std::make_unique<Client>(world_, record_, clients_.size(), recorder_));
      client = clients_.end() - 1;
    }
    (*client)->perform(std::move(operation));
  }

  void invoke_generator(const PlanStep& step) {
    if (recorder_ != nullptr) recorder_->add(step);
    for (const Feature& feature : all_features())
      if (feature.perform != nullptr) feature.perform(world_, act_of(step.verb), step.node());
  }

  void inject(PlanStep step, const Cause& cause) {
    if (!allows_faults_ && !may_follow_heal(step.verb)) return warn(step, kTooLate);
    warnings_.erase(step.line);
    if (step.verb == Verb::corrupt || step.verb == Verb::lose_disk ||
        step.verb == Verb::save_disk) {
      const std::size_t machine = injector_.damageable(step.node());
      if (machine != step.node())
        warn(step, fmt::format("applied to n{} instead of n{}, because damaged_nodes_max is {}",
                               machine + 1, step.node() + 1, world_.swarm().damaged_max));
      step.nodes = std::uint64_t{1} << machine;
    }
    if (step.verb == Verb::save_disk) saved_disks_.insert(step.node());
    if (step.verb == Verb::restore_disk && !can_restore(step)) return;
    if (step.verb == Verb::raise_version)
      step.set(Param::length, std::min(step.duration(Param::length), until_heal()));
    if (const auto obstacle = injector_.obstacle(step, cause))
      warn(step, "no effect, because " + *obstacle);
    ++faults_;
    if (world_.trace().enabled())
      world_.trace().emit(EventKind::nemesis, "inject", Trace::kCluster,
                          {{"name", verb_info(step.verb).name}, {"line", step.line}});
    injector_.inject(step, cause);
  }

  // If it is too early for the rollback, the step is tried again.
  bool can_restore(const PlanStep& step) {
    if (!saved_disks_.contains(step.node())) {
      warn(step, "dropped, because no save_disk has copied this node's disk");
      return false;
    }
    if (world_.could_go_back(step.node()) || !excluded("disk rollback while other nodes lag"))
      return saved_disks_.erase(step.node()) > 0;
    world_.queue().after(kRollbackPoll, [this, step] { inject(step, {}); });
    return false;
  }

  const Plan& plan_;
  World& world_;
  PlanRecorder* recorder_;
  FaultInjector injector_;
  std::unique_ptr<UserClients> user_clients_;  // Null without a workload file.
  Record record_;
  std::vector<std::unique_ptr<Client>> clients_;
  NodeNames names_;
  Triggers triggers_;
  std::string missed_;
  std::set<std::size_t> saved_disks_;
  Warnings warnings_;  // By line.
  Duration shift_{};   // Of the steps after `ready`.
  std::size_t operations_due_ = 0;
  std::uint64_t faults_ = 0;
  bool allows_faults_ = true;
};

SeedReport play_plan(const Plan& plan, const RunOptions& options, std::optional<Duration> give_up,
                     const UserWorkload* workload, std::string* missed) {
  auto swarm = plan_swarm(plan);
  CHECK(swarm);
  if (plan.is_scenario) add_scenario_clients(*swarm);
  if (workload != nullptr) workload->adapt(*swarm);
  SeedReport report;
  report.seed = plan.noise;
  report.is_replay = true;
  report.swarm = describe_plan(plan);
  World world(plan.noise, std::move(*swarm), options.events);
  if (plan.is_scenario) world.violations().hear_clients_only();
  if (options.recorder != nullptr) options.recorder->begin(world, plan);
  Player player(plan, world, options.recorder, workload);
  const LiveRunScope live(options.live, world, [&player] { return player.record(); });
  if (options.watch) options.watch(world);
  player.play(give_up, report);
  for (const PlanSetting& each : plan.settings)
    if (each.name == "final_drills" && each.value != 0)
      report.warnings[each.line] = fmt::format(
          "line {}: final_drills no longer runs a drill; name the one that the plan needs, such as "
          "stop_drill=1",
          each.line);
  if (missed != nullptr) *missed = player.missed();
  if (options.record) options.record(player.record());
  complete_report(world, report);
  if (options.recorder != nullptr) add_recording(*options.recorder, report);
  return report;
}

}  // namespace

SeedReport run_plan(const Plan& plan, const RunOptions& options, std::optional<Duration> give_up,
                    const UserWorkload* workload) {
  return play_plan(plan, options, give_up, workload, nullptr);
}

SeedReport run_scenario(Plan scenario, std::uint64_t seed, const RunOptions& options) {
  scenario.noise = seed;
  std::string missed;
  SeedReport report = play_plan(scenario, options, {}, nullptr, &missed);
  report.is_replay = false;
  report.swarm = std::move(missed);
  return report;
}

std::string describe_plan(const Plan& plan) {
  const auto count = [](std::size_t number, std::string_view noun) {
    return fmt::format("{} {}{}", number, noun, number == 1 ? "" : "s");
  };
  return fmt::format("plan: {}{}, {}, {}, {}", count(plan.nodes, "node"),
                     plan.learner ? " and a learner" : "", count(count_faults(plan), "fault"),
                     count(count_operations(plan), "operation"),
                     count(plan.settings.size(), "setting"));
}

std::string compare_with_recording(const Plan& plan, const SeedReport& report) {
  if (!plan.hash) return "";
  if (report.hash == *plan.hash) return "the replay is identical to the recorded run";
  const auto differs = std::ranges::mismatch(plan.checkpoints, report.checkpoints).in1;
  const auto same =
      std::min(static_cast<std::size_t>(differs - plan.checkpoints.begin()), plan.steps.size());
  const std::string after = same == 0 ? "" : "after " + place_of(plan, plan.steps[same - 1]);
  const bool has_next = same < std::min(plan.checkpoints.size(), plan.steps.size());
  const std::string before = has_next ? "before " + place_of(plan, plan.steps[same]) : "";
  return fmt::format("the replay diverges from the recorded run {}{}{}", after,
                     after.empty() || before.empty() ? "" : " and ",
                     after.empty() && before.empty() ? "before its first step" : before);
}

}  // namespace lockstep::sim
