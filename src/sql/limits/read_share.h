// ReadShare is what one read reserves of the memory budget, for SQLite and for its current row. A
// row may be hundreds of megabytes long and take three steps, so steps do not bound memory. A read
// in the short pool (`on_trial`) reserves nothing, and ends beyond 1 MiB or 250 page visits. Only
// the reader's worker uses it.
#pragma once

#include <cstdint>

#include "sql/limits/memory_budget.h"

namespace lockstep::sql {

class ReadShare {
 public:
  // `budget` outlives it. If that is null, only a read in the short pool has a bound.
  ReadShare(MemoryBudget* budget, bool on_trial)
      : grain_(budget == nullptr ? MemoryBudget::Grain{} : budget->grain()),
        on_trial_(on_trial),
        reserved_(budget, MemoryFor::read) {}

  // Whether the read may hold `bytes` in SQLite, and as many in a row.
  bool covers(std::uint64_t bytes) {
    if (bytes <= grain_.step_bytes) return true;
    return note(!on_trial_ && (bytes <= grain_.light_bytes || reserved_.grow_to(2 * bytes)));
  }
  // Whether it may visit another page. count(*) visits a whole table in a single step.
  bool covers_page() { return !on_trial_ || note(++pages_ <= kTrialPagesMax); }
  // Whether anything was refused.
  [[nodiscard]] bool was_short() const { return was_short_; }

 private:
  static constexpr unsigned kTrialPagesMax = 250;

  bool note(bool is_granted) {
    was_short_ = was_short_ || !is_granted;
    return is_granted;
  }

  const MemoryBudget::Grain grain_;
  const bool on_trial_;
  MemoryReservation reserved_;
  unsigned pages_ = 0;
  bool was_short_ = false;
};

}  // namespace lockstep::sql
