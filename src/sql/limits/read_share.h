// ReadShare is what one read reserves of the memory budget, for SQLite and for its current row. A
// row may be hundreds of megabytes long and take three steps, so steps do not bound memory. A read
// in the short pool (`on_trial`) fails its trial beyond 1 MiB or 250 page visits, but gets memory
// like any other until it has stopped. Only the reader's worker uses it.
#pragma once

#include <cstdint>

#include "base/instruments.h"
#include "sql/limits/memory_budget.h"

namespace lockstep::sql {

class ReadShare {
 public:
  // `budget` outlives it. If that is null, only a read in the short pool has a bound.
  ReadShare(MemoryBudget* budget, bool on_trial)
      : grain_(budget == nullptr ? MemoryBudget::Grain{} : budget->grain()),
        on_trial_(on_trial),
        reserved_(budget, MemoryFor::read) {}

  // Whether the budget lets the read hold `bytes` in SQLite, and as many in a row.
  bool grants(std::uint64_t bytes) {
    if (bytes <= grain_.step_bytes) return true;
    note(!on_trial_);
    return note(bytes <= grain_.light_bytes || reserved_.grow_to(2 * bytes));
  }
  // The same for the reader's own copies, which a failed trial does without.
  bool covers(std::uint64_t bytes) {
    return note(!on_trial_ || bytes <= grain_.step_bytes) && grants(bytes);
  }
  // count(*) visits a whole table in a single step.
  void count_page() { note(!on_trial_ || ++pages_ <= pages_max_); }
  [[nodiscard]] bool has_failed_trial() const { return on_trial_ && was_short_; }
  // Whether memory was refused, or the trial has failed.
  [[nodiscard]] bool was_short() const { return was_short_; }

 private:
  static constexpr Tunable<unsigned> kTrialPagesMax{"short_read_pages", 250};

  bool note(bool is_granted) {
    was_short_ = was_short_ || !is_granted;
    return is_granted;
  }

  const MemoryBudget::Grain grain_;
  const bool on_trial_;
  MemoryReservation reserved_;
  const unsigned pages_max_ = kTrialPagesMax();
  unsigned pages_ = 0;
  bool was_short_ = false;
};

}  // namespace lockstep::sql
