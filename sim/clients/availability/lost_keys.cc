#include "sim/clients/availability/lost_keys.h"

#include <cstddef>

#include "sim/clients/availability/blockers.h"
#include "sim/clients/availability/limits.h"
#include "sim/world/availability.h"

namespace lockstep::sim {
namespace {

constexpr std::string_view kLockingComment = "/* locking */";
constexpr std::string_view kExposedComment = "/* may lose its keys */";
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

std::string_view lost_keys_comment(const Swarm& swarm, std::string_view begin,
                                   Duration longest_pause) {
  if (!holds_writer(swarm, begin)) return "";
  // It may skip reserved keys that the next leader does not know as such.
  const bool skips_keys = swarm.concurrent_transactions && changes_leader(swarm);
  const bool stalls = swarm.disturbed == Disturbed::rolling_restart &&
                      longest_pause + kPauseOverheadMax >= kShortIdleLimit;
  return skips_keys || stalls ? kExposedComment : kLockingComment;
}

bool has_lost_keys_for_a_cause(const World& world, std::string_view sql,
                               std::string_view response) {
  return response.contains("has changed what it had seen") &&
         (sql.contains(kExposedComment) ||
          (sql.contains(kLockingComment) && has_lost_an_insert(world)));
}

}  // namespace lockstep::sim
