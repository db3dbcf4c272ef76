// LateAppends records the AppendEntries messages that took more than three election timeouts. The
// archive's times assume that none does (docs/operations/archive.md#limits).
//
// For example, the election timeout is 1 s. The leader sends "entry 7 is the last committed one" at
// 10 s, commits entry 8 at 11 s, and crashes. A follower that receives that message at 15 s
// concludes that entry 8 was not committed before 12 s, and may later archive that bound.
//
// Get the object with World::part(), before a fault intercepts the network's deliveries.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace lockstep::sim {

class World;

class LateAppends {
 public:
  explicit LateAppends(World& world);

  // Whether a late message told `machine`, or by default any machine, that entry `index` was not
  // committed before `earliest` on that machine's clock.
  [[nodiscard]] bool explain(LogIndex index, WallTime earliest,
                             std::optional<std::size_t> machine = {}) const;

 private:
  struct Sent {
    std::uint64_t number;  // See SimNetwork::frames_sent().
    LogIndex commit;
    TimePoint time;
  };
  // The machine has reason to believe that nothing after `commit` was committed before `earliest`.
  struct Belief {
    std::size_t machine;
    LogIndex commit;
    WallTime earliest;
  };

  void sent(LogIndex commit);
  void delivered(std::size_t to, std::uint64_t number);

  World& world_;
  const Duration assumed_age_max_;
  std::deque<Sent> sent_;  // In the order of their numbers.
  std::vector<Belief> beliefs_;
};

}  // namespace lockstep::sim
