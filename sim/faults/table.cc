#include "sim/faults/table.h"
#include <array>
#include <span>
#include "base/check.h"

namespace lockstep::sim {

namespace {

std::span<const FaultTable> fault_tables() {
  static const std::array kTables = {process_faults(), network_faults(), disk_faults(),
                                     clock_faults(), operator_faults()};
  return kTables;
}

}  // namespace

const FaultStep& fault_step(Verb verb) {
  for (const FaultTable& table : fault_tables())
    for (const FaultStep& row : table.steps)
      if (row.verb == verb) return row;
  check_failed("each fault of Verb has a FaultStep in sim/faults/", __FILE__, __LINE__);
}

const DrawnFault& drawn_fault(Fault fault) {
  for (const FaultTable& table : fault_tables())
    for (const DrawnFault& row : table.draws)
      if (row.fault == fault) return row;
  check_failed("each Fault has a DrawnFault in sim/faults/", __FILE__, __LINE__);
}

const VerbInfo& fault_verb_info(Verb verb) {
  return fault_step(verb).info;
}

const char* fault_name(Fault fault) {
  return drawn_fault(fault).name;
}

unsigned fault_weight(Fault fault) {
  return drawn_fault(fault).weight;
}

}  // namespace lockstep::sim
