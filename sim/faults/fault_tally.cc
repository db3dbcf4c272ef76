#include "sim/faults/fault_tally.h"

#include "base/check.h"
#include "sim/faults/table.h"

namespace lockstep::sim {

FaultTally::FaultTally(const Swarm& swarm) {
  for (std::size_t i = 0; i < kFaults; ++i) counts_[i].drawn = swarm.faults[i] > 0 ? 1 : 0;
}

void FaultTally::settle(std::size_t sign, const Signs& signs) {
  const Last& last = last_[sign];
  if (last.fault == Fault::count_ || signs[sign] == last.seen) return;
  ++counts_[static_cast<std::size_t>(last.fault)].felt;
}

void FaultTally::struck(Fault fault, const Signs& signs) {
  const auto sign = static_cast<std::size_t>(drawn_fault(fault).probe);
  settle(sign, signs);
  last_[sign] = {.fault = fault, .seen = signs[sign]};
  ++counts_[static_cast<std::size_t>(fault)].struck;
}

FaultCounts FaultTally::finish(const Signs& signs) {
  for (std::size_t sign = 0; sign < kSigns; ++sign) settle(sign, signs);
  return counts_;
}

}  // namespace lockstep::sim
