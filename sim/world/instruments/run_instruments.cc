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

void RunInstruments::reset_disruptive() {
  for (std::size_t i = 0; i < values_.size(); ++i)
    if (tunable_rows()[i].is_disruptive) values_[i].reset();
}

}  // namespace lockstep::sim
