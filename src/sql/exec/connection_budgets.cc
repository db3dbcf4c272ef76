// Connection's budgets: what the statements of a write, or of a read, may cost together.
#include "sql/exec/connection.h"

#include <sqlite3.h>
#include <sqlite3_shim.h>

#include <algorithm>

namespace lockstep::sql {

void Connection::limit_write(Duration timeout) {
  begin_budget(limits_.write_steps_max, timeout, limits_.memory_bytes_max);
}

void Connection::limit_read(Duration timeout) {
  begin_budget(limits_.steps_max * kReadShare, timeout,
               limits_.memory_bytes_max * kReadMemoryShare);
}

void Connection::begin_budget(std::uint64_t steps_max, Duration timeout,
                              std::uint64_t memory_bytes) {
  // No step takes less than a nanosecond.
  const bool timed = timeout > Duration::zero();
  if (timed) {
    const auto least = std::chrono::duration_cast<std::chrono::nanoseconds>(timeout).count();
    steps_max =
        std::min(steps_max, step_limit_ != 0 ? step_limit_ : static_cast<std::uint64_t>(least));
  }
  budget_.start(steps_max, timed ? StepBudget::kTimed : StepBudget::kUntimed);
  sqlite3_progress_handler(db_, budget_.granularity(), &StepBudget::on_step, &budget_);
  meter_.start(memory_bytes);
}

void Connection::begin_prepare() {
  meter_.allow(budget_.left() / StepBudget::kStepsPerAllocation);
  meter_.arm(true);
  // The meter cannot interrupt such a SQLite, so the progress handler has to.
  if (lockstep_sqlite3_has_internals == 0) budget_.arm(true);
}

void Connection::end_prepare() {
  meter_.arm(false);
  if (lockstep_sqlite3_has_internals == 0) budget_.arm(false);
  const std::uint64_t left = meter_.allocations_left() * StepBudget::kStepsPerAllocation;
  budget_.spend(budget_.left() - std::min(left, budget_.left()));
  meter_.allow(UINT64_MAX);
}

}  // namespace lockstep::sql
