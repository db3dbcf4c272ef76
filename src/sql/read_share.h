// ReadShare: what one read has of the memory for clients (sql/memory_budget.h), in
// SQLite and in the row that each is at. A row may be hundreds of megabytes long and take three
// steps, so neither lanes nor steps bound that. A light read needs no share; a heavy one has it
// before it allocates, and until it ends.
#pragma once

#include <cstdint>

namespace lockstep::sql {

class MemoryBudget;

// Its reader's lane only.
class ReadShare {
 public:
  // Enough to sort, too.
  static constexpr std::uint64_t kLightBytes = 16u << 20;

  // One that is on trial gets none, and is light only up to a megabyte. `budget` outlives it; null:
  // there is no bound.
  ReadShare(MemoryBudget* budget, bool on_trial)
      : budget_(budget), on_trial_(on_trial), covered_(on_trial ? 1u << 20 : kLightBytes) {}
  ~ReadShare();
  ReadShare(const ReadShare&) = delete;
  ReadShare& operator=(const ReadShare&) = delete;

  // Whether the read may hold so many bytes in SQLite, and as many in a row.
  bool covers(std::uint64_t bytes) { return bytes <= covered_ || grow(bytes); }
  // Whether it may keep so many while it waits for its client, beside any number of others: they
  // count from now on, however light it is.
  bool may_keep(std::uint64_t bytes);
  // covers() has said no.
  [[nodiscard]] bool was_short() const { return was_short_; }

 private:
  bool grow(std::uint64_t bytes);

  MemoryBudget* const budget_;
  const bool on_trial_;
  std::uint64_t covered_;
  std::uint64_t taken_ = 0;
  bool was_short_ = false;
};

}  // namespace lockstep::sql
