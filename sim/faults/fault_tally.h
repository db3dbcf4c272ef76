// FaultTally: of each kind of fault, in how many runs it was drawn, how often it struck, and how
// often that had an effect: a sign of its kind was seen before the next fault that would leave the
// same one.
#pragma once

#include <array>
#include <cstdint>

#include "sim/machine/signs.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {

struct FaultCount {
  std::uint64_t drawn = 0;
  std::uint64_t struck = 0;
  std::uint64_t felt = 0;
};
using FaultCounts = std::array<FaultCount, kFaults>;

class FaultTally {
 public:
  explicit FaultTally(const Swarm& swarm);

  // `signs`: the run's, just before the fault strikes.
  void struck(Fault fault, const Signs& signs);
  // Once, at the end of the run.
  [[nodiscard]] FaultCounts finish(const Signs& signs);

 private:
  struct Last {
    Fault fault = Fault::count_;  // none yet
    std::uint64_t seen = 0;       // signs, when it struck
  };
  void settle(std::size_t sign, const Signs& signs);

  FaultCounts counts_{};
  std::array<Last, kSigns> last_{};
};

}  // namespace lockstep::sim
