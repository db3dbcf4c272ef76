#include "sim/apptest/workload/workload_run.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "sim/apptest/workload/invariant_checker.h"
#include "sim/apptest/workload/sql_text.h"
#include "sim/apptest/workload/workload_clients.h"
#include "sim/faults/nemesis.h"
#include "sim/faults/recorder.h"
#include "sim/run/plan_settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

// The clients of a seed. Each sends transactions one after another, with pauses, until `end`.
class DrawnTransactions {
 public:
  DrawnTransactions(const WorkloadFile& file, World& world, WorkloadClients& clients)
      : file_(file), world_(world), clients_(clients), rng_(world.rng().derive("user workload")) {
    for (const UserTransaction& each : file.transactions) total_weight_ += each.weight;
  }

  void start(TimePoint end) {
    end_ = end;
    for (std::size_t i = 0; i < world_.swarm().clients; ++i) think();
  }

 private:
  const UserTransaction& draw_transaction() {
    std::uint64_t rest = rng_.below(total_weight_);
    auto each = file_.transactions.begin();
    for (; rest >= each->weight; ++each) rest -= each->weight;
    return *each;
  }

  void think() {
    const Duration pause(
        rng_.between(0, static_cast<std::uint64_t>(world_.swarm().think_max.count())));
    world_.queue().after(pause, [this] {
      if (world_.now() >= end_) return;
      PlanStep step = step_on(Verb::transaction, rng_.below(world_.size()));
      step.name = draw_transaction().step_name;
      step.set(Param::op, ++transactions_);
      step.set(Param::seed, static_cast<std::int64_t>(rng_.between(1, UINT32_MAX)));
      clients_.perform(step, [this] { think(); });
    });
  }

  const WorkloadFile& file_;
  World& world_;
  WorkloadClients& clients_;
  Rng rng_;
  std::uint64_t total_weight_ = 0;
  std::int64_t transactions_ = 0;
  TimePoint end_{};
};

}  // namespace

SeedReport FileWorkload::run(std::uint64_t seed, const RunOptions& options) const {
  Swarm swarm = draw_swarm(Rng(seed).derive("swarm"));
  swarm.safety *= options.scale;
  adapt(swarm);
  World world(seed, std::move(swarm), options.events);
  SeedReport report;
  report.seed = seed;
  report.swarm = describe(world.swarm());
  PlanRecorder* const recorder = options.recorder;
  if (recorder != nullptr) {
    Plan plan{.noise = seed};
    store_settings(world.swarm(), plan);
    recorder->begin(world, std::move(plan));
  }
  Nemesis nemesis(world, recorder);
  WorkloadClients clients(file_, world, recorder);
  DrawnTransactions drawn(file_, world, clients);
  const LiveRunScope live(options.live, world, nullptr);
  if (options.watch) options.watch(world);
  world.start();
  if (clients.set_up()) {
    if (recorder != nullptr) recorder->add({.verb = Verb::ready});
    nemesis.start(world.now() + world.swarm().safety);
    drawn.start(world.now() + world.swarm().safety);
    world.run_for(world.swarm().safety);
  }
  if (!world.violations().any()) {
    nemesis.stop();
    if (recorder != nullptr) recorder->add({.verb = Verb::heal});
    world.heal();
    clients.finish();
  }
  report.counts[static_cast<std::size_t>(Act::transaction)] = clients.count();
  complete_report(world, nemesis, report);
  if (recorder != nullptr) add_recording(*recorder, report);
  // A violation ends the run early.
  if (!report.violation) report.warnings = clients.warnings();
  return report;
}

// The limits that a seed draws for the built-in workloads would reject the user's statements.
void FileWorkload::adapt(Swarm& swarm) const {
  const node::NodeOptions usual = calm_swarm().node;
  swarm.acts = {};
  swarm.changes = {};
  swarm.loads = swarm.expires_keys = swarm.has_calm = swarm.faults_from_start = false;
  swarm.archives = swarm.backups = false;
  swarm.ballast_bytes = swarm.long_write_bytes = 0;
  swarm.node.write_timeout = usual.write_timeout;
  swarm.node.database.keys = usual.database.keys;
  swarm.node.database.limits = usual.database.limits;
  swarm.node.database.step_limit = usual.database.step_limit;
  swarm.node.database.foreign_keys = file_.foreign_keys;
}

std::unique_ptr<UserClients> FileWorkload::new_clients(World& world, PlanRecorder* recorder) const {
  return std::make_unique<WorkloadClients>(file_, world, recorder);
}

bool FileWorkload::is_same_invariant(const Violation& one, const Violation& other) const {
  return std::ranges::all_of(file_.invariants, [&](const SqlInvariant& invariant) {
    return is_violation_of(invariant, one.text) == is_violation_of(invariant, other.text);
  });
}

Status FileWorkload::check_plan(const Plan& plan) const {
  if (plan.is_scenario)
    return fail(Errc::invalid, "a scenario uses the built-in clients; run it without --workload");
  std::vector<std::string_view> names;
  names.reserve(file_.transactions.size());
  for (const UserTransaction& each : file_.transactions) names.emplace_back(each.step_name);
  for (const PlanStep& step : plan.steps) {
    if (step.verb < Verb::workload && step.verb != Verb::calm) continue;
    if (step.verb != Verb::transaction || step.name.empty())
      return error_at(step.line,
                      "this step needs the built-in workloads; with --workload, an operation is "
                      "\"transaction NODE name=NAME\"");
    if (std::ranges::count(names, step.name) == 0)
      return error_at(step.line,
                      fmt::format("the workload file has no transaction {}; expected one of {}",
                                  step.name, fmt::join(names, ", ")));
  }
  return {};
}

}  // namespace lockstep::sim
