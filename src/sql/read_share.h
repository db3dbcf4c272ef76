// ReadShare: what one read has of the memory for clients (sql/memory_budget.h), in
// SQLite and in the row that each is at. A row may be hundreds of megabytes long and take three
// steps, so neither lanes nor steps bound that. A light read needs no share; a heavy one has it
// before it allocates, and until it ends.
#pragma once

#include <cstdint>

#include "sql/vfs_locks.h"

namespace lockstep::sql {

class MemoryBudget;

// Its reader's lane only.
class ReadShare {
 public:
  // Enough to sort, too.
  static constexpr std::uint64_t kLightBytes = 16u << 20;

  // One that is on trial gets none, and is light only up to a megabyte; one that is parked up to
  // two. `budget` and `is_parked` outlive it; null: there is no bound, it never is.
  ReadShare(MemoryBudget* budget, bool on_trial, const SharedWord<bool>* is_parked = nullptr)
      : budget_(budget), on_trial_(on_trial), is_parked_(is_parked) {}
  ~ReadShare();
  ReadShare(const ReadShare&) = delete;
  ReadShare& operator=(const ReadShare&) = delete;

  // Whether the read may hold so many bytes in SQLite, and as many in a row.
  bool covers(std::uint64_t bytes) {
    if (bytes <= kStepBytes || bytes <= light_bytes() || grow(bytes)) return true;
    was_short_ = true;
    return false;
  }
  // Whether it may keep so many, and a little more, beside any number of others: beyond a megabyte
  // they count from now on, however light it is.
  bool may_keep(std::uint64_t bytes) {
    return bytes <= kStepBytes || (budget_ != nullptr && grow(bytes));
  }
  // covers() has said no.
  [[nodiscard]] bool was_short() const { return was_short_; }

 private:
  static constexpr std::uint64_t kStepBytes = 1u << 20;

  [[nodiscard]] std::uint64_t light_bytes() const;
  bool grow(std::uint64_t bytes);

  MemoryBudget* const budget_;
  const bool on_trial_;
  const SharedWord<bool>* const is_parked_;
  std::uint64_t taken_ = 0;
  bool was_short_ = false;
};

}  // namespace lockstep::sql
