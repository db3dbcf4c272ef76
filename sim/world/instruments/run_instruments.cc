#include "sim/world/instruments/run_instruments.h"

#include <utility>

#include "sim/world/instruments/tables.h"

namespace lockstep::sim {

InstrumentCounts::InstrumentCounts()
    : tunables(tunable_rows().size()), defences(defence_rows().size()) {}

RunInstruments::RunInstruments(const Swarm& swarm)
    : outer_(std::exchange(active, this)), values_(tunable_values(swarm)) {}

RunInstruments::~RunInstruments() {
  active = outer_;
}

std::optional<std::int64_t> RunInstruments::varied(const InstrumentName& name) {
  const std::size_t number = tunable_number(name);
  if (values_[number]) counts_.tunables[number] = 1;
  return values_[number];
}

void RunInstruments::defended(const InstrumentName& name) {
  counts_.defences[defence_number(name)] = 1;
}

}  // namespace lockstep::sim
