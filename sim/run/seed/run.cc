#include "sim/run/seed/run.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "sim/clients/client.h"
#include "sim/clients/dump_loader.h"
#include "sim/clients/key_sender.h"
#include "sim/clients/loader.h"
#include "sim/run/seed/calm.h"
#include "sim/run/seed/final_record.h"
#include "sim/run/seed/finale.h"
#include "sim/run/seed/last_load.h"
#include "sim/run/seed/nemesis.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kFormBound = seconds(20);
constexpr Duration kLoadMax = seconds(10);  // after the end of the faults

// Forms the cluster and its tables; true if both stand. With faults from the start they may not.
bool begin(World& world, Nemesis& nemesis) {
  nemesis.begin_founding();
  world.start();
  const Swarm& swarm = world.swarm();
  if (swarm.faults_from_start) {
    nemesis.start(world.now() + swarm.safety);
    return set_up(world, swarm.safety / 2);
  }
  // Legal: not formed in time. The network may be that bad; the finale, without faults, insists.
  if (!world.run_until([&world] { return world.converged(); }, kFormBound)) return false;
  return set_up(world, kFormBound);
}

using Clients = std::vector<std::unique_ptr<Client>>;

bool all_idle(const Clients& clients) {
  return std::ranges::all_of(clients, [](const auto& client) { return client->is_idle(); });
}

// How long clients may need that ask for the last time after so long.
Duration idle_bound(const Swarm& swarm, Duration last) {
  return last + swarm.client_timeout + seconds(1);
}

// In every other run the clients go on for a while after the faults have ended: a cluster has to
// come to itself under load.
void safety_phase(World& world, Nemesis& nemesis, Record& record, Clients& clients) {
  const Swarm& swarm = world.swarm();
  const TimePoint end = world.now() + swarm.safety;
  if (!swarm.faults_from_start) nemesis.start(end);
  Rng rng = world.rng().derive("load at the end");
  const bool goes_on = rng.chance(1, 2);
  const Duration load = goes_on ? Duration(rng.below(static_cast<std::uint64_t>(kLoadMax.count())))
                                : Duration::zero();
  for (std::size_t i = 0; i < swarm.clients; ++i) {
    clients.push_back(std::make_unique<Client>(world, record, i));
    clients.back()->start(end + load);
  }
  if (swarm.has_calm && !swarm.faults_from_start) {
    world.run_for(Duration(rng.below(static_cast<std::uint64_t>(swarm.safety.count()))));
    run_calm_period(world, nemesis, end);
  }
  if (goes_on)
    world.run_for(end - std::min(end, world.now()));
  else
    world.run_until([&clients] { return all_idle(clients); },
                    idle_bound(swarm, end - std::min(end, world.now())));
}

}  // namespace

LiveRunScope::LiveRunScope(LiveRun* live, World& world, std::function<Record()> record)
    : live_(live) {
  if (live_ == nullptr) return;
  live_->world = &world;
  live_->record = std::move(record);
}

LiveRunScope::~LiveRunScope() {
  if (live_ == nullptr) return;
  if (live_->on_end) live_->on_end();
  // Destroying the nodes is not part of the run.
  live_->world->trace().set_sink(nullptr);
  live_->world = nullptr;
  live_->record = nullptr;
}

SeedReport run_seed(std::uint64_t seed, const RunOptions& options) {
  Swarm swarm = draw_swarm(Rng(seed).derive("swarm"));
  swarm.safety *= options.scale;
  SeedReport report;
  report.seed = seed;
  report.swarm = describe(swarm);
  World world(seed, std::move(swarm), options.events);
  Nemesis nemesis(world);
  Record record;
  Clients clients;
  const LiveRunScope live(options.live, world,
                          [&] { return final_record(world, record, clients); });
  if (options.watch) options.watch(world);
  const bool is_set_up = begin(world, nemesis);
  Loader loader(world);
  DumpLoader dump_loader(world);
  KeySender key_sender(world);
  const TimePoint faults_end = world.now() + world.swarm().safety;
  if (is_set_up && world.swarm().loads) loader.start(faults_end);
  // Generated SQL has step limits that no dump fits.
  if (is_set_up && world.swarm().loads && !world.swarm().draws(Act::any))
    dump_loader.start(faults_end);
  if (is_set_up && world.swarm().expires_keys) key_sender.start(faults_end);
  if (is_set_up && !world.violations().any()) safety_phase(world, nemesis, record, clients);
  if (!world.violations().any()) {
    // A cluster that has not formed in time is healed before its faults are over.
    nemesis.stop();
    world.heal();
    world.run_until([&clients] { return all_idle(clients); }, idle_bound(world.swarm(), kLoadMax));
    run_finale(world, record, is_set_up);
  }
  if (!world.violations().any()) judge_histories(world, record, &report.staleness);
  if (world.swarm().loads && !world.violations().any()) run_last_load(world);
  if (options.record) options.record(final_record(world, record, clients));
  report.counts = record.counts;
  complete_report(world, nemesis, report);
  return report;
}

void complete_report(World& world, Nemesis& nemesis, SeedReport& report) {
  report.hash = world.trace().hash();
  report.events = world.queue().events_run();
  report.strikes = nemesis.strikes();
  report.leaders = world.raft_oracle().leaders().size();
  report.coverage.faults = nemesis.finish();
  report.coverage.signs = world.trace().signs();
  report.coverage.judged = world.violations().judged();
  report.entries = world.raft_oracle().committed().size();
  for (std::size_t i = 0; i < world.size(); ++i)
    for (std::size_t what = 0; what < kRefusals; ++what)
      report.coverage.refusals[what] += world.machine(i).disk().refusals()[what];
  report.virtual_time = world.now().time_since_epoch();
  report.violation = world.violations().first();
}

}  // namespace lockstep::sim
