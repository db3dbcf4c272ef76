// Connection's budgets: what the statements of a write, or of a read, may cost together.
#include "sql/exec/connection.h"

#include <sqlite3_work.h>

#include <algorithm>

#include "base/check.h"

namespace lockstep::sql {
namespace {

// Instructions that a statement's program may have. What SQLite prepares inside a step, as for the
// checks of CREATE TABLE, is not looked at before the step is over: it may have fewer.
constexpr int kProgramMax = 250'000'000;
constexpr int kProgramOfStepMax = 1'000'000;

}  // namespace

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
  meter_.leave_out(lockstep_sqlite3_main_cache(db_));
  meter_.start(memory_bytes);
}

void Connection::begin_prepare() {
  allocations_before_ = budget_.left() / StepBudget::kStepsPerAllocation;
  meter_.allow(allocations_before_);
  moved_before_ = lockstep_sqlite3_moved();
  sqlite3_limit(db_, SQLITE_LIMIT_VDBE_OP, kProgramMax);
  meter_.arm(true);
}

std::uint64_t Connection::end_prepare() {
  meter_.arm(false);
  sqlite3_limit(db_, SQLITE_LIMIT_VDBE_OP, kProgramOfStepMax);
  constexpr std::uint64_t kBytesPerAllocation =
      StepBudget::kBytesPerStep * StepBudget::kStepsPerAllocation;
  const std::uint64_t moved = lockstep_sqlite3_moved() - moved_before_;
  const std::uint64_t allocations =
      allocations_before_ - meter_.allocations_left() + moved / kBytesPerAllocation;
  // Refused the last one, it has none left.
  if (meter_.allocations_left() == 0) budget_.spend(budget_.left());
  budget_.spend(allocations * StepBudget::kStepsPerAllocation);
  meter_.allow(Meter::kAnyNumber);
  return allocations;
}

}  // namespace lockstep::sql
