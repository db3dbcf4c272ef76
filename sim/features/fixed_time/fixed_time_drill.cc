#include "sim/features/fixed_time/fixed_time_drill.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>

#include "sim/clients/drills/drill.h"
#include "sim/features/fixed_time/script_client.h"
#include "sim/features/fixed_time/time_oracle.h"
#include "sim/machine/util/draws.h"

namespace lockstep::sim {
namespace fixed_time {
namespace {

constexpr std::uint64_t kScriptClients = 3;
constexpr Duration kScriptsLength = seconds(20);
constexpr Duration kLastScriptsBound = seconds(300);

// It is a part of the world, because late requests and timers may outlive the drill.
class FixedTimeDrill : public Drill {
 public:
  explicit FixedTimeDrill(World& world) : Drill(world, "fixed time drill") {}

  void run() {
    if (!settle()) return;
    for (const std::string& sql : script_schema())
      if (!execute(sql)) return;
    const TimePoint until = world_.now() + kScriptsLength;
    for (std::uint64_t i = 0; i < kScriptClients; ++i)
      clients_.emplace_back(world_, scripts_, rng_.derive("client", i), until).start();
    while (world_.now() < until)
      if (!disturb()) return;
    const bool have_ended =
        world_.run_until([this] { return std::ranges::all_of(clients_, &ScriptClient::is_idle); },
                         kLastScriptsBound);
    if (expect("no progress", have_ended, "a call of the real client has not returned") &&
        converge())
      judge_times(world_, scripts_);
  }

 private:
  bool disturb() {
    world_.run_for(draw_between(rng_, milliseconds(200), seconds(2)));
    if (!world_.leader()) return restore();
    // The leader's clock may go back or ahead while transactions have their time.
    if (rng_.chance(1, 4)) {
      world_.machine(leader()).jump_wall(one_of(rng_, {-2'000, -50, 50, 2'000}));
      return true;
    }
    const std::uint64_t choice = rng_.below(4);
    if (choice == 0) {
      world_.transfer_leadership(leader());
    } else if (choice == 1) {
      world_.network().split(std::uint64_t{1} << leader());
    } else {
      world_.crash(choice == 2 ? leader() : draw_follower(), {}, std::nullopt);
    }
    world_.run_for(draw_between(rng_, {}, 4 * swarm_.node.raft.election_timeout));
    world_.network().heal(false);
    return restore();
  }

  Scripts scripts_;
  std::deque<ScriptClient> clients_;
};

}  // namespace
}  // namespace fixed_time

void configure_fixed_time_drill(Rng& rng, Swarm& swarm) {
  swarm.node.streams.idle_timeout = milliseconds(one_of(rng, {60, 200}));
  swarm.concurrent_transactions = rng.chance(1, 3);
}

void run_fixed_time_drill(World& world) {
  world.part<fixed_time::FixedTimeDrill>().run();
}

}  // namespace lockstep::sim
