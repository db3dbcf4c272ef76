// WriteShare: what the writes that are being executed hold of the memory for clients
// (sql/limits/memory_budget.h), in SQLite and in the rows that they return. A write is refused
// nothing within its own limits (sql::RequestLimits); large requests and heavy reads wait
// meanwhile.
#pragma once

#include <cstdint>

#include "sql/limits/memory_budget.h"

namespace lockstep::sql {

// For the executor's lane. It grows with the most of each kind, until end().
class WriteShare {
 public:
  // `budget` outlives it; null: there is none.
  explicit WriteShare(MemoryBudget* budget) : budget_(budget) {}

  // The command under way holds so many bytes in SQLite; in its results.
  void in_sqlite(std::uint64_t bytes) { raise(sqlite_, bytes); }
  void in_results(std::uint64_t bytes) { raise(results_, bytes); }
  // The results of the commands before it take so many.
  void in_earlier_results(std::uint64_t bytes) { raise(earlier_, bytes); }
  // The job is over. Its results are for whoever answers to count.
  void end() {
    if (sqlite_ + results_ + earlier_ > 0) budget_->writes_hold(0);
    sqlite_ = results_ = earlier_ = 0;
  }

 private:
  void raise(std::uint64_t& most, std::uint64_t bytes) {
    if (budget_ == nullptr || bytes < most + budget_->grain().step_bytes) return;
    most = bytes;
    budget_->writes_hold(sqlite_ + results_ + earlier_);
  }

  MemoryBudget* const budget_;
  std::uint64_t sqlite_ = 0;
  std::uint64_t results_ = 0;
  std::uint64_t earlier_ = 0;
};

}  // namespace lockstep::sql
