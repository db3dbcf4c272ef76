// The small disk drill gives nodes that need a snapshot a disk with no room for a second database.
// They must catch up if the snapshot fits in place of the database, whatever happens meanwhile.
// They must keep the database, and say what is missing, if the snapshot does not fit at all, too
// few other nodes have a copy, or a forced recovery is in progress. The drill judges by the files
// on all disks and by the messages that are sent.
#pragma once

#include <cstdint>
#include <span>

#include "base/rng.h"
#include "sim/machine/machine.h"

namespace lockstep::sim {

class World;
struct Swarm;

struct SmallDiskRound {
  // What keeps the node from overwriting its database, until the operator acts.
  enum class Obstacle : std::uint8_t { none, too_small, too_few_copies, forced_recovery };
  // What happens to the source once the node has given up its database.
  enum class SourceFault : std::uint8_t {
    none,
    dies,
    dies_and_others_lose_power,
    has_bad_page,  // Its own disk is small too.
  };

  bool is_corrupt = false;    // Otherwise the node is stale.
  bool hits_two = false;      // This needs five voters, or a read replica as the second victim.
  bool is_mixed = false;      // The second victim is stale if the first is corrupt, and vice versa.
  bool is_staggered = false;  // The second victim gets one more write than the first.
  // These many small writes follow a checkpoint, on the victims and on the other nodes.
  unsigned victim_wal_writes = 0;
  unsigned source_wal_writes = 0;
  Crash departure = {};  // How the victims go down.
  Obstacle obstacle = Obstacle::none;
  Duration operator_delay = seconds(3);
  SourceFault source_fault = SourceFault::none;
  // The node dies this often, each time after so many disk operations from its next request on.
  unsigned crashes = 0;
  std::uint64_t crash_after = 0;
  Crash crash = {};
  // The operations count from the start of the repair instead, whose first one is the rename.
  bool aims_at_rename = false;
};

void configure_small_disk_drill(Rng& rng, Swarm& swarm);
// Returns how many of the crashes struck. Preconditions: there are at least three voters, and only
// the last round has a forced recovery.
unsigned run_small_disk_rounds(World& world, std::span<const SmallDiskRound> rounds);
// Draws the rounds.
void run_small_disk_drill(World& world);

}  // namespace lockstep::sim
