// MemoryBudget is the byte semaphore behind -max-memory. Requests, large reads and buffered
// responses reserve from it, and nothing waits for it: a refused reservation fails its request.
// Page caches borrow what is left (sql/limits/cache_loan.h).
// Any thread.
#pragma once

#include <array>
#include <cstdint>

#include "sql/util/vfs_locks.h"

namespace lockstep::sql {

// Requests and reads may fill seven eighths of the budget. The rest is kept for responses, so that
// admitted work can finish. A read also runs if no other read holds memory, because its own request
// could otherwise keep it out for ever.
enum class MemoryFor : std::uint8_t { request, read, answer };

class MemoryBudget {
 public:
  // The sizes below which reads are not counted, in bytes. The simulator lowers them.
  struct Grain {
    std::uint64_t step_bytes = 1u << 20;    // For a read in the short pool.
    std::uint64_t light_bytes = 16u << 20;  // For a read in the long pool; enough for a sort.
  };

  explicit MemoryBudget(std::uint64_t bytes) : bytes_(bytes) {}
  MemoryBudget(std::uint64_t bytes, Grain grain) : bytes_(bytes), grain_(grain) {}

  [[nodiscard]] const Grain& grain() const { return grain_; }
  [[nodiscard]] std::uint64_t capacity() const { return bytes_; }
  [[nodiscard]] std::uint64_t used();
  // Replaces `before` reserved bytes by `after`. Returns false, and releases `before`, if an
  // increase does not fit and `is_forced` is false.
  bool change(MemoryFor use, std::uint64_t before, std::uint64_t after, bool is_forced = false);
  // Loans may take a quarter of the budget, as long as a quarter stays free. They count as used,
  // but never make a reservation fail: a borrower polls recalls_loans() instead, and then gives
  // back.
  [[nodiscard]] bool lend(std::uint64_t bytes);
  void take_back(std::uint64_t bytes);
  [[nodiscard]] bool recalls_loans();

 private:
  [[nodiscard]] std::uint64_t reserved() const { return used_[0] + used_[1] + used_[2]; }

  const std::uint64_t bytes_;
  const Grain grain_{};
  Lock lock_;
  std::array<std::uint64_t, 3> used_{};  // By MemoryFor.
  std::uint64_t lent_ = 0;
};

// A part of the budget, which the destructor returns. One thread uses it at a time.
class MemoryReservation {
 public:
  // `budget` outlives it. If that is null, everything fits.
  MemoryReservation(MemoryBudget* budget, MemoryFor use) : budget_(budget), use_(use) {}
  ~MemoryReservation() { release(); }
  MemoryReservation(const MemoryReservation&) = delete;
  MemoryReservation& operator=(const MemoryReservation&) = delete;

  // Returns false, and is empty, if it cannot grow to `bytes`. It takes at most three quarters of
  // the budget, so that the largest request can run and still leaves room for smaller ones.
  [[nodiscard]] bool grow_to(std::uint64_t bytes);
  void release();
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

 private:
  MemoryBudget* const budget_;
  const MemoryFor use_;
  std::uint64_t bytes_ = 0;
};

}  // namespace lockstep::sql
