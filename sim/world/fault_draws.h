// The random generators of the faults. Each is derived from its fault's name, so one fault's draws
// do not depend on which other faults exist or on how often they draw.
#pragma once

#include <array>
#include <vector>

#include "base/rng.h"
#include "sim/plan/verbs.h"

namespace lockstep::sim {

class FaultDraws {
 public:
  explicit FaultDraws(const Rng& parent);

  // The reference is valid for as long as this object.
  [[nodiscard]] Rng& of(Fault fault);
  // Chooses a fault in proportion to its weight. A further fault takes some of the turns, and
  // leaves all other turns with the fault that had them. At least one weight must be positive.
  [[nodiscard]] Fault choose(const std::array<unsigned, kFaults>& weights);

 private:
  std::vector<Rng> generators_;
};

}  // namespace lockstep::sim
