// Edits of a plan's time line. Each leaves a valid plan.
#pragma once

#include "base/time.h"
#include "sim/plan/plan.h"

namespace lockstep::sim {

// The time of `ready`, or of `heal` if the cluster never got that far.
Duration ready_time(const Plan& plan);
Duration heal_time(const Plan& plan);

// Drops the steps after `time`, and heals all faults at `heal`, which must not be earlier.
void end_plan_at(Plan& plan, Duration time, Duration heal);
// Cuts the period out, so that later steps come sooner. Faults and workloads that span it get
// shorter. A fault that begins in it and outlasts it stays only with `keep_lasting`.
// Precondition: ready_time(plan) <= from <= to <= heal_time(plan).
void remove_period(Plan& plan, Duration from, Duration to, bool keep_lasting);
// Times become whole milliseconds, and durations get at most three significant digits.
void round_plan(Plan& plan);

}  // namespace lockstep::sim
