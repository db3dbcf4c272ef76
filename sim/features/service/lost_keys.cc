#include "sim/features/service/lost_keys.h"

#include <cstddef>

#include "sim/features/service/limits.h"

namespace lockstep::sim {
namespace {

// What the network and the nodes add to the pause of a client.
constexpr Duration kPauseOverheadMax = milliseconds(50);
// A leader proposes fewer entries than this that it cannot commit.
constexpr std::size_t kLostEntriesMax = 256;

// Whether the previous leader has proposed an insert of an application that was never committed.
bool has_lost_an_insert(const World& world) {
  const auto& committed = world.raft_oracle().committed();
  std::size_t kept = committed.size();
  while (kept > 0 && committed[kept - 1].term == committed.back().term) --kept;
  if (kept == 0) return false;
  for (std::size_t index = kept + 1; index <= kept + kLostEntriesMax; ++index)
    for (const ExecutedWrite& write :
         world.write_oracle().writes(LogIndex{index}, committed[kept - 1].term))
      if (write.command.contains("INSERT INTO app_events")) return true;
  return false;
}

}  // namespace

bool has_lost_keys_for_a_cause(const World& world, const LockedKeys& keys,
                               std::string_view response) {
  if (!response.contains("has changed what it had seen")) return false;
  const Swarm& swarm = world.swarm();
  if (swarm.disturbed == Disturbed::rolling_restart &&
      keys.pause + kPauseOverheadMax >= kShortIdleLimit)
    return true;
  if (world.raft_oracle().leaders().rbegin()->first == keys.term) return false;
  // The next leader may not know that the keys which the transaction has skipped are reserved.
  return (swarm.concurrent_transactions && keys.may_have_skipped) || has_lost_an_insert(world);
}

}  // namespace lockstep::sim
