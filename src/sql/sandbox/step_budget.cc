#include "sql/sandbox/step_budget.h"

#include <sqlite3.h>

#include "sql/util/lane_locks.h"

namespace lockstep::sql {

int StepBudget::on_step(void* self) {
  auto& budget = *static_cast<StepBudget*>(self);
  // Statements of ours are not to fail for what is asked of the user's: a rollback least of all.
  if (!budget.armed_) return 0;
  budget.pause();
  budget.spend(static_cast<std::uint64_t>(budget.granularity()));
  if (!budget.is_over()) return 0;
  budget.has_interrupted_ = true;
  return 1;
}

// SQLite also calls the progress handler after a statement has committed.
bool StepBudget::is_over() const {
  if (!is_late()) return false;
  sqlite3_stmt* const running = authorizer_ == nullptr ? nullptr : authorizer_->running();
  return running == nullptr || sqlite3_stmt_busy(running) != 0;
}

bool StepBudget::charge(std::uint64_t steps) {
  if (!armed_) return true;
  spend(steps);
  has_interrupted_ = has_interrupted_ || is_late();
  return !has_interrupted_;
}

bool StepBudget::interrupted() const {
  return interruption_ != nullptr && interruption_->must_end();
}

}  // namespace lockstep::sql
