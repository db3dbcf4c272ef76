#include "sim/run/seed/player.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <list>
#include <memory>
#include <numeric>
#include <set>
#include <utility>
#include <vector>

#include "base/check.h"
#include "sim/machine/util/excluded.h"
#include "sim/run/replay/fault_injector.h"
#include "sim/run/replay/operations.h"
#include "sim/run/replay/plan_settings.h"
#include "sim/run/replay/workloads.h"
#include "sim/run/seed/calm.h"
#include "sim/run/seed/final_record.h"

namespace lockstep::sim {
namespace {

constexpr Duration kRollbackPoll = milliseconds(5);
// A seed may heal its faults this long before its workloads end.
constexpr Duration kWorkloadOverrun = seconds(1);
constexpr const char* kTooLate = "dropped, because it could not begin before `calm` or `heal`";
constexpr Duration kLastRequestsBound = seconds(11);

// The machine for each node name of the plan.
using NodeNames = std::vector<std::size_t>;

// These faults only set a switch, so they can begin in the middle of a node's step.
bool acts_within_event(Verb verb) {
  return verb == Verb::pause || verb == Verb::stall || verb == Verb::slow_disk ||
         verb == Verb::crash_in_io || verb == Verb::disk_full || verb == Verb::fail_syncs ||
         verb == Verb::fail_writes;
}

std::string place_of(const PlanStep& step) {
  return fmt::format("line {} ({} at {} s)", step.line, verb_info(step.verb).name,
                     plan_time_text(step.at));
}

class Player {
 public:
  Player(const Plan& plan, World& world, PlanRecorder* recorder)
      : plan_(plan),
        world_(world),
        recorder_(recorder),
        injector_(world, recorder),
        workloads_(world),
        names_(world.size()) {
    std::iota(names_.begin(), names_.end(), 0);
  }

  void play(std::optional<Duration> give_up, SeedReport& report) {
    watch_events();
    const PlanStep* const ready = plan_.find(Verb::ready);
    const std::size_t early = ready ? index_of(*ready) : plan_.steps.size();
    schedule(0, early);
    world_.start();
    const bool is_set_up = form_cluster(world_);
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
      finish_run(world_, record_, is_set_up, report);
    }
    report.counts = record_.counts;
    report.strikes = faults_;
    report.warnings = warnings_;
  }

  [[nodiscard]] Record record() const { return final_record(world_, record_, clients_); }

 private:
  // A step that waits for its event.
  struct Armed {
    const PlanStep* step;
    TimePoint since;
    std::int64_t seen = 0;
  };

  [[nodiscard]] std::size_t index_of(const PlanStep& step) const {
    return static_cast<std::size_t>(&step - plan_.steps.data());
  }
  [[nodiscard]] TimePoint time_of(const PlanStep& step) const {
    return TimePoint(step.at + shift_);
  }
  [[nodiscard]] bool is_idle() const {
    return operations_due_ == 0 &&
           std::ranges::all_of(clients_, [](const auto& client) { return client->is_idle(); });
  }

  void warn(const PlanStep& step, std::string_view text) {
    warnings_[step.line] = fmt::format("{}: {}", place_of(step), text);
  }

  void schedule(std::size_t first, std::size_t end) {
    for (std::size_t i = first; i < end; ++i) {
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
    for (const PlanStep& step : plan_.steps) {
      if (step.verb != Verb::calm || !reach(step)) continue;
      if (recorder_ != nullptr) recorder_->add(step);
      count_requests(false);
      allows_faults_ = false;
      allows_faults_ = run_calm_period(world_);
      count_requests(true);
    }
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
    armed_.clear();
    world_.heal();
    if (give_up) world_.queue().after(*give_up, [this] { world_.violations().give_up(); });
  }

  void checkpoint(const PlanStep& step) {
    if (recorder_ != nullptr) recorder_->set_checkpoint(index_of(step), world_.trace().hash());
  }
  void count_requests(bool counts) {
    if (recorder_ != nullptr) recorder_->count_requests(counts);
  }

  // The names under which `machine` is the plan's `leader`. A learner keeps its name.
  [[nodiscard]] NodeNames names_with(std::optional<std::size_t> leader,
                                     std::optional<std::size_t> machine) const {
    NodeNames names = names_;
    if (leader && machine && std::max(*leader, *machine) < plan_.nodes)
      std::swap(names[*leader], *std::ranges::find(names, *machine));
    return names;
  }
  [[nodiscard]] PlanStep on_machines(PlanStep step) const {
    step.map_nodes([this](std::size_t name) { return names_[name]; });
    return step;
  }

  void begin(const PlanStep& step) {
    checkpoint(step);
    if (step.verb == Verb::reseed) return reseed(step);
    if (step.trigger() != Trigger::none) {
      // inject() withdraws the warning.
      warn(step, "dropped while it waited for its event");
      return armed_.push_back({&step, world_.now()});
    }
    names_ = names_with(step.leader, working_leader(world_));
    if (is_operation(step.verb)) return invoke(operation_of(on_machines(step)));
    if (is_fault(step.verb)) return inject(on_machines(step), {});
    PlanStep workload = step;
    workload.set(Param::length,
                 std::min(step.duration(Param::length), until_heal() + kWorkloadOverrun));
    if (recorder_ != nullptr) recorder_->add(workload);
    workloads_.start(step.name, world_.now() + workload.duration(Param::length));
  }

  [[nodiscard]] Duration until_heal() const {
    return std::max(time_of(*plan_.find(Verb::heal)), world_.now()) - world_.now();
  }

  void reseed(const PlanStep& step) {
    if (recorder_ != nullptr) recorder_->add(step);
    armed_.clear();
    ++reseeds_;
    world_.reseed(static_cast<std::uint64_t>(step.get(Param::seed)));
  }

  void invoke(Operation operation) {
    --operations_due_;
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

  void inject(PlanStep step, const Cause& cause) {
    if (!allows_faults_ && !may_follow_heal(step.verb)) return warn(step, kTooLate);
    warnings_.erase(step.line);
    if (step.verb == Verb::corrupt || step.verb == Verb::lose_disk ||
        step.verb == Verb::save_disk) {
      const auto machine = injector_.damageable(step.node());
      if (!machine) return warn(step, "dropped, because a learner's disk is never damaged");
      if (*machine != step.node())
        warn(step, fmt::format("applied to n{} instead of n{}, because damaged_nodes_max is {}",
                               *machine + 1, step.node() + 1, world_.swarm().damaged_max));
      step.nodes = std::uint64_t{1} << *machine;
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

  void watch_events() {
    const auto hook = [this](Trigger trigger) {
      return [this, trigger](std::size_t machine) { on_event(trigger, machine); };
    };
    world_.on_new_leader = hook(Trigger::elected);
    world_.on_admitted = hook(Trigger::admitted);
    world_.on_log_write = hook(Trigger::log_write);
    world_.on_wal_write = hook(Trigger::wal_write);
    world_.on_reopen = hook(Trigger::reopen);
    world_.on_promise = [this](std::size_t machine, Promise promise) {
      on_event(trigger_of(promise), machine);
    };
    world_.on_sync = [this](std::size_t machine, std::string_view file) {
      on_event(trigger_of_sync(file), machine);
    };
  }

  void on_event(Trigger trigger, std::size_t machine) {
    for (auto armed = armed_.begin(); armed != armed_.end();) {
      const PlanStep& step = *armed->step;
      if (step.trigger() != trigger || !is_awaited(*armed, machine)) {
        ++armed;
        continue;
      }
      const Cause cause{.trigger = trigger,
                        .node = machine,
                        .time = world_.now(),
                        .since = armed->since,
                        .nth = armed->seen,
                        .leader = trigger == Trigger::elected ? machine : working_leader(world_)};
      armed = armed_.erase(armed);
      const Duration after = step.duration(Param::after);
      // The run may end before the delay does.
      warn(step, kTooLate);
      if (after == Duration::zero() && acts_within_event(step.verb))
        inject(on_machines(step), cause);
      else
        world_.queue().after(after, [this, mapped = on_machines(step), cause, reseeds = reseeds_] {
          if (reseeds == reseeds_) inject(mapped, cause);
        });
    }
  }

  // Counts an event of the step's kind. If it is the awaited one, the node names follow its leader.
  bool is_awaited(Armed& armed, std::size_t machine) {
    const PlanStep& step = *armed.step;
    const bool is_election = step.trigger() == Trigger::elected;
    NodeNames names = names_with(step.leader, is_election ? machine : working_leader(world_));
    const auto of = step.node(Param::of);
    if (!is_election && names[of ? *of : step.node()] != machine) return false;
    if (++armed.seen < step.get(Param::nth)) return false;
    names_ = std::move(names);
    return true;
  }

  const Plan& plan_;
  World& world_;
  PlanRecorder* recorder_;
  FaultInjector injector_;
  Workloads workloads_;
  Record record_;
  std::vector<std::unique_ptr<Client>> clients_;
  NodeNames names_;
  std::list<Armed> armed_;
  std::set<std::size_t> saved_disks_;
  Warnings warnings_;  // By line.
  Duration shift_{};   // Of the steps after `ready`.
  std::size_t operations_due_ = 0;
  std::uint64_t faults_ = 0;
  std::uint64_t reseeds_ = 0;
  bool allows_faults_ = true;
};

}  // namespace

SeedReport run_plan(const Plan& plan, const RunOptions& options, std::optional<Duration> give_up) {
  auto swarm = plan_swarm(plan);
  CHECK(swarm);
  SeedReport report;
  report.seed = plan.noise;
  report.is_replay = true;
  report.swarm = describe_plan(plan);
  World world(plan.noise, std::move(*swarm), options.events);
  if (options.recorder != nullptr) options.recorder->begin(world, plan);
  Player player(plan, world, options.recorder);
  const LiveRunScope live(options.live, world, [&player] { return player.record(); });
  if (options.watch) options.watch(world);
  player.play(give_up, report);
  if (options.record) options.record(player.record());
  complete_report(world, report);
  if (options.recorder != nullptr) add_recording(*options.recorder, report);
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
  const std::string after = same == 0 ? "" : "after " + place_of(plan.steps[same - 1]);
  const bool has_next = same < std::min(plan.checkpoints.size(), plan.steps.size());
  const std::string before = has_next ? "before " + place_of(plan.steps[same]) : "";
  return fmt::format("the replay diverges from the recorded run {}{}{}", after,
                     after.empty() || before.empty() ? "" : " and ",
                     after.empty() && before.empty() ? "before its first step" : before);
}

}  // namespace lockstep::sim
