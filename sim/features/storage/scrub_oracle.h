// ScrubOracle checks that a scrub reports injected damage. If a flipped bit or an unreadable block
// stays in data that a node needs for a whole pass, the node's count of findings must rise.
//
// Most damage that a seed injects is read or overwritten before a pass reaches it. So each run also
// ends with a scrub of a damaged copy of one disk, on a node that has no clients and no peers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "sim/world/world.h"

namespace lockstep::sim {

class ScrubOracle {
 public:
  explicit ScrubOracle(World& world);

  // It changes nothing in the world. Precondition: the cluster has converged.
  void scrub_damaged_copy();

 private:
  // The node's counters when the damage was first seen.
  struct Sighting {
    std::uint64_t passes_begun = 0;  // An upper bound.
    std::uint64_t findings = 0;
    bool is_scrubbed = false;
  };
  struct Watch {
    std::map<SimDisk::Place, Sighting> damage;
    TimePoint next_look{};
    std::uint64_t times_filled = 0;
  };
  void look(Machine& machine, bool has_just_opened);

  World& world_;
  std::map<std::size_t, Watch> watches_;  // By machine, since its node opened.
};

}  // namespace lockstep::sim
