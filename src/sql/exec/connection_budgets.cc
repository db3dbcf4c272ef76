// Connection's budgets: what the statements of an entry, or of a read, may cost together.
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

std::uint64_t Connection::steps_for(Duration timeout) const {
  const std::uint64_t steps = limits_.steps_max;
  if (timeout <= Duration::zero()) return steps;
  const auto micros = std::chrono::duration_cast<microseconds>(timeout).count();
  const auto asked = static_cast<std::uint64_t>(micros) * StepBudget::kStepsPerMicrosecond + 1;
  return std::min(steps, step_limit_ != 0 ? step_limit_ : asked);
}

bool Connection::is_too_little_for_rough(Duration timeout, std::uint64_t modules_text) const {
  constexpr std::uint64_t kEnoughSteps = 100'000;
  constexpr std::uint64_t kRoughBytesMin = 1 << 20;
  // To connect to a table takes some 100 steps and bytes for each that declares it.
  constexpr std::uint64_t kPerByte = 200;
  const std::uint64_t steps = steps_for(timeout);
  if (timeout > Duration::zero() && steps < kEnoughSteps) return true;
  return modules_text != 0 && (steps < kEnoughSteps + modules_text * kPerByte ||
                               limits_.memory_bytes_max < kRoughBytesMin + modules_text * kPerByte);
}

void Connection::limit(Duration timeout, const wire::Room& room) {
  CHECK(writes());
  const bool rough = role_ == Role::writer;
  const std::uint64_t steps = steps_for(timeout);
  // What a connection with lookaside holds in it is little.
  const std::uint64_t bytes = rough ? limits_.memory_bytes_max / 2 : limits_.memory_bytes_max;
  begin_budget(rough ? steps / kRoughShare : steps, rough ? StepBudget::kRough : StepBudget::kExact,
               bytes);
  meter_.limit_stack(rough ? Meter::kStackBytesMax / kRoughShare : Meter::kStackBytesMax);
  lockstep_sqlite3_let_grow(db_, static_cast<unsigned>(limits_.growth_bytes_max / kPageBytes),
                            room.pages_max);
  const unsigned writes = room.writes_max;
  const bool few = rough && writes > 0;
  constexpr unsigned kWritesShare = static_cast<unsigned>(kRoughShare);
  lockstep_sqlite3_let_write(few ? std::max(1U, writes / kWritesShare) : writes, rough ? 1 : 0);
}

void Connection::unlimit_writes() {
  lockstep_sqlite3_let_write(0, 0);
}

void Connection::limit_read(Duration timeout) {
  // No step takes less than a nanosecond.
  const bool timed = timeout > Duration::zero();
  std::uint64_t steps = limits_.steps_max * kReadShare;
  if (timed) {
    const auto least = std::chrono::duration_cast<std::chrono::nanoseconds>(timeout).count();
    const auto asked = static_cast<std::uint64_t>(least);
    steps = std::min(steps, step_limit_ != 0 ? step_limit_ : asked);
  }
  begin_budget(steps, timed ? StepBudget::kTimed : StepBudget::kUntimed,
               limits_.memory_bytes_max * kReadMemoryShare);
}

void Connection::begin_budget(std::uint64_t steps, int granularity, std::uint64_t memory_bytes) {
  budget_.start(steps, granularity);
  // Exact means a granularity of one, as SQLite counts from what a statement did in earlier runs.
  sqlite3_progress_handler(db_, budget_.granularity(), &StepBudget::on_step, &budget_);
  meter_.leave_out(lockstep_sqlite3_main_cache(db_));
  meter_.start(memory_bytes);
}

void Connection::forget_views() {
  if (writes()) lockstep_sqlite3_forget_views(db_);
}

void Connection::begin_prepare() {
  allocations_before_ = budget_.left() / StepBudget::kStepsPerAllocation;
  meter_.allow(allocations_before_);
  moved_before_ = lockstep_sqlite3_moved();
  sqlite3_limit(db_, SQLITE_LIMIT_VDBE_OP, kProgramMax);
  if (writes()) lockstep_sqlite3_begin_prepare(db_);
  meter_.arm(true);
}

std::uint64_t Connection::end_prepare() {
  meter_.arm(false);
  sqlite3_limit(db_, SQLITE_LIMIT_VDBE_OP, kProgramOfStepMax);
  if (writes()) lockstep_sqlite3_end_prepare(db_);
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
