// The table of faults. A FaultStep says what a step of a plan does. A DrawnFault says how a seed
// chooses such steps: for example, `pause` and `pause_leader` both draw the step `pause`.
#pragma once

#include <cstddef>
#include <vector>
#include "sim/faults/fault_injector.h"
#include "sim/machine/signs.h"
#include "sim/plan/plan.h"

namespace lockstep::sim {

class Nemesis;

struct Injection {
  World& world;
  FaultInjector& injector;
  const PlanStep& step;
  const Cause& cause;

  [[nodiscard]] std::size_t node() const { return step.node(); }
  [[nodiscard]] Machine& machine() const { return world.machine(node()); }
  [[nodiscard]] Duration length() const { return step.duration(Param::length); }
  [[nodiscard]] Duration restart() const { return step.duration(Param::restart); }
};

struct FaultStep {
  Verb verb;
  VerbInfo info;
  // Injects the fault, and schedules its end. All that it chooses must follow from the step.
  void (*inject)(const Injection&);
};

struct DrawnFault {
  Fault fault;
  const char* name;
  unsigned weight;  // Among the faults of a seed that has it. Those that stop the whole cluster are
                    // rare.
  Sign probe;       // It is counted where the fault has an effect.
  // Null if the fault waits for an event; see reactions.cc.
  void (*strike)(Nemesis&) = nullptr;
};

struct FaultTable {
  std::vector<FaultStep> steps;
  std::vector<DrawnFault> draws;
};

// Each part of the table is in the file of that name.
FaultTable process_faults();
FaultTable network_faults();
FaultTable disk_faults();
FaultTable clock_faults();
FaultTable operator_faults();

const FaultStep& fault_step(Verb verb);
const DrawnFault& drawn_fault(Fault fault);

}  // namespace lockstep::sim
