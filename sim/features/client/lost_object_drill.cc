#include "sim/features/client/lost_object_drill.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>

#include "sim/clients/drills/drill.h"
#include "sim/features/client/temp_client.h"
#include "sim/features/client/temp_sql.h"
#include "sim/machine/util/draws.h"

namespace lockstep::sim {
namespace real_client {
namespace {

constexpr std::uint64_t kTempClients = 3;
constexpr Duration kTempClientsLength = seconds(30);
constexpr Duration kLastTempCallsBound = seconds(300);

// It is a part of the world, because late requests and timers may outlive the drill.
class LostObjectDrill : public Drill {
 public:
  explicit LostObjectDrill(World& world) : Drill(world, "lost object drill") {}

  void run() {
    if (!settle()) return;
    for (const char* const sql : kLostObjectSchema)
      if (!execute(sql)) return;
    const TimePoint until = world_.now() + kTempClientsLength;
    for (std::uint64_t i = 0; i < kTempClients; ++i)
      clients_.emplace_back(world_, rng_.derive("client", i), until).start();
    while (world_.now() < until)
      if (!disturb()) return;
    const bool have_ended =
        world_.run_until([this] { return std::ranges::all_of(clients_, &TempClient::is_idle); },
                         kLastTempCallsBound);
    if (expect("no progress", have_ended, "a call of the real client has not returned")) converge();
  }

 private:
  // The clients cause most losses themselves, which takes less time.
  bool disturb() {
    world_.run_for(draw_between(rng_, seconds(1), seconds(8)));
    if (!world_.leader()) return restore();
    if (rng_.chance(1, 2))
      world_.transfer_leadership(leader());
    else
      world_.crash(rng_.below(world_.size()), {}, std::nullopt);
    world_.run_for(draw_between(rng_, {}, seconds(1)));
    return restore();
  }

  std::deque<TempClient> clients_;
};

}  // namespace
}  // namespace real_client

void run_lost_object_drill(World& world) {
  world.part<real_client::LostObjectDrill>().run();
}

}  // namespace lockstep::sim
