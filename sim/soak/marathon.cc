#include "sim/soak/marathon.h"

#include <algorithm>
#include <utility>

#include "sim/clients/answer.h"
#include "sim/clients/final/finale.h"
#include "sim/faults/nemesis.h"
#include "sim/soak/keyed_counter.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kHour = std::chrono::hours(1);
constexpr Duration kMarathonBound = std::chrono::minutes(10);
// Elections, heartbeats and faults take so many times as long as in other runs.
constexpr int kSlower = 12;
// More than 10,000 a day, or few.
constexpr std::size_t kBusyHour = 500;
constexpr std::size_t kQuietHour = 40;

Swarm draw_marathon(const Rng& rng, bool is_busy) {
  std::uint64_t draws = 0;
  Swarm swarm;
  do {
    swarm = draw_swarm(rng.derive("swarm", draws++));
    // Larger clusters, a second cluster and a 4 MB row would make hours of virtual time too slow.
  } while ((swarm.machines() > 3 || swarm.ballast_bytes > 0 || swarm.draws(Fault::trade_address)) &&
           excluded("expensive configurations in soak tests"));
  swarm.acts = {};
  swarm.changes = {};
  swarm.faults_from_start = swarm.reopens = swarm.tries_power_losses = swarm.archives = false;
  swarm.backups = false;
  node::NodeOptions& node = swarm.node;
  for (Duration* time : {&node.raft.election_timeout, &node.raft.heartbeat_interval,
                         &swarm.fault_length_max, &swarm.restart_max})
    *time *= kSlower;
  swarm.safety *= 3;
  swarm.fault_interval *= 3;
  node.scrub_interval = 24 * kHour;
  // KeyedCounter retries without a deadline, and checks the retention that the manual promises.
  if (swarm.expires_keys && excluded("short key retention with retries")) {
    swarm.expires_keys = false;
    node.database.keys = {};
  }
  if (is_busy) {
    node.durable_point_entries = std::max<std::uint64_t>(node.durable_point_entries, 200);
    node.checkpoint_wal_bytes = 1u << 20;
    node.wal_bytes_max = 256u << 20;
    node.image_piece_bytes = 256u << 10;
  }
  return swarm;
}

void judge_count(World& world, KeyedCounter& counter, std::size_t machine) {
  const TimePoint end = world.now() + kMarathonBound;
  // The read may meet damage, which is then repaired.
  while (world.now() < end && converge(world, kMarathonBound) && !world.is_lost(machine)) {
    auto response = world.ask(
        machine, dump_request("SELECT n FROM counter WHERE id = 1", check::Level::linearizable));
    const Answer answer =
        response ? read_answer({.fate = Fate::answered, .response = std::move(*response)})
                 : Answer{};
    if (!answer.results.empty() && !answer.results[0].rows.empty())
      return counter.judge(to_integer(answer.results[0].rows[0].at(0)).value_or(-1));
    world.run_for(seconds(1));
  }
  if (!world.is_lost(machine))
    world.violations().report(
        world.now(), "no progress",
        world.machine(machine).name() + " cannot read the counter after the fault burst");
}

void live_an_hour(World& world, Nemesis& nemesis, KeyedCounter& counter, std::size_t increments) {
  const TimePoint end = world.now() + kHour;
  const Duration storm = world.swarm().safety;
  nemesis.start(world.now() + storm);
  counter.start(increments, storm);
  world.run_for(storm);
  if (world.violations().any()) return;
  world.heal();
  if (!world.run_until([&counter] { return counter.is_idle(); }, kMarathonBound))
    return world.violations().report(
        world.now(), "no progress",
        "requests with idempotency keys get no response after the fault burst: " +
            world.progress_text());
  // Some of what the nemesis has begun ends by its own timers.
  world.run_for(3 * world.swarm().fault_length_max);
  for (std::size_t i = 0; i < world.size(); ++i) judge_count(world, counter, i);
  world.relapse();
  world.run_for(end - std::min(end, world.now()));
}

}  // namespace

SeedReport run_marathon(std::uint64_t seed, unsigned hours, const RunOptions& options) {
  const Rng rng = Rng(seed).derive("marathon");
  const bool is_busy = rng.derive("busy").chance(1, 4);
  World world(seed, draw_marathon(rng, is_busy), options.events);
  Nemesis nemesis(world);
  KeyedCounter counter(world);
  const LiveRunScope live(options.live, world, nullptr);
  if (options.watch) options.watch(world);
  world.start();
  if (converge(world, kMarathonBound) && !set_up(world, kMarathonBound))
    world.violations().report(world.now(), "no progress",
                              "the workload's tables could not be created");
  for (unsigned hour = 0; hour < hours && !world.violations().any(); ++hour)
    live_an_hour(world, nemesis, counter, is_busy ? kBusyHour : kQuietHour);
  SeedReport report;
  report.seed = seed;
  report.swarm = describe(world.swarm());
  report.counts[static_cast<std::size_t>(Act::increment)] = counter.count();
  complete_report(world, nemesis, report);
  return report;
}

}  // namespace lockstep::sim
