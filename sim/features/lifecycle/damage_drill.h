// The damage drill corrupts the last log batch of a voter when that costs the most: a bare quorum
// has acknowledged a write, and the damaged voter restarts together with the voters that lack the
// write. It must not vote until it has the write again. The drill knows what was acknowledged from
// the client's response, and assumes nothing about how a node detects the damage.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/rng.h"
#include "sim/world/world.h"

namespace lockstep::sim {

struct LastBatchDamage {
  // How the victim goes down. Damage must be detected after each of these.
  enum class Ending : std::uint8_t {
    kill,                    // at once after the acknowledgement
    power_loss_when_idle,    // some seconds after its last append
    power_loss_after_stop,   // after a graceful stop
    power_loss_after_start,  // at once, and again when it has reopened its log
  };
  enum class Harm : std::uint8_t {
    flipped_bit,
    unreadable_block,
    misdirected_write,
    zeroed_block,
    // These two take the end mark too. The victim is then replaced.
    zeroed_extent,
    unreadable_extent,
  };
  static constexpr std::size_t kEndings = 4;
  static constexpr std::size_t kHarms = 6;

  std::size_t victim = 0;  // A voter.
  Ending ending = Ending::kill;
  Harm harm = Harm::flipped_bit;
  // Instead of leaving voters behind, the operator forces a recovery that lists all nodes. The
  // victim is killed, whatever `ending` says.
  bool forces_recovery = false;
};

LastBatchDamage draw_last_batch_damage(const World& world, Rng& rng);

// Leaves the cluster converged, or reports a violation. Preconditions: there are at least three
// voters, all faults are healed, and no disk has undetected damage.
void run_damage_drill(World& world, const LastBatchDamage& damage, Rng rng);

}  // namespace lockstep::sim
