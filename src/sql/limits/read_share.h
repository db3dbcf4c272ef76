// ReadShare: what one read has of the memory for clients (sql/limits/memory_budget.h), in
// SQLite and in the row that each is at. A row may be hundreds of megabytes long and take three
// steps, so neither lanes nor steps bound that. A light read needs no share; a heavy one has it
// before it allocates, and until it ends.
#pragma once

#include <cstdint>
#include <functional>

#include "sql/limits/memory_budget.h"

namespace lockstep::sql {

// Its reader's lane only.
class ReadShare {
 public:
  // A read that is parked (node/read/read_pool.h) is one of too many to be light. But its
  // answer has begun, so for so little it overdraws, or waits for the one that does, rather than
  // fails.
  struct Parking {
    SharedWord<bool> is_parked = false;
    // Lets a moment pass. False: it is not to wait.
    std::function<bool()> wait = [] { return false; };
  };

  // One that is on trial gets none, and is light only up to a megabyte. `budget` and `parking`
  // outlive it; null: there is no bound, it is never parked.
  ReadShare(MemoryBudget* budget, bool on_trial, const Parking* parking = nullptr)
      : budget_(budget),
        grain_(budget == nullptr ? MemoryBudget::Grain{} : budget->grain()),
        on_trial_(on_trial),
        parking_(parking) {}
  ~ReadShare();
  ReadShare(const ReadShare&) = delete;
  ReadShare& operator=(const ReadShare&) = delete;

  // Whether the read may hold so many bytes in SQLite, and as many in a row.
  bool covers(std::uint64_t bytes) { return bytes <= grain_.step_bytes || covers_much(bytes); }
  // Whether it may keep so many while it waits for its client, beside any number of others: beyond
  // a megabyte they count from now on, however light it is.
  bool may_keep(std::uint64_t bytes);
  // covers() has said no.
  [[nodiscard]] bool was_short() const { return was_short_; }

 private:
  [[nodiscard]] bool is_parked() const { return parking_ != nullptr && parking_->is_parked; }
  bool covers_much(std::uint64_t bytes);
  bool take(std::uint64_t bytes);
  bool overdraw(std::uint64_t bytes);

  MemoryBudget* const budget_;
  const MemoryBudget::Grain grain_;
  const bool on_trial_;
  const Parking* const parking_;
  std::uint64_t taken_ = 0;
  bool overdraws_ = false;
  bool was_short_ = false;
};

}  // namespace lockstep::sql
