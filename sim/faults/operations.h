// Converts between a client's Operation and the step of a plan.
#pragma once

#include "sim/clients/client.h"
#include "sim/plan/plan.h"

namespace lockstep::sim {

// Precondition: is_operation(verb).
Act act_of(Verb verb);
// The step has only the parameters that affect this kind of operation.
PlanStep operation_step(const Task& task, bool unified);
Operation operation_of(const PlanStep& step);

}  // namespace lockstep::sim
