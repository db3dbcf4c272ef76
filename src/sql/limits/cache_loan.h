// Decides how far a connection's page cache may grow beyond its ordinary size, and borrows that
// memory from the budget. New memory costs more than reading a page again once or twice, and scans
// gain nothing from it. So the cache grows only when a request keeps coming back to scattered pages
// that it has had to evict, as when it updates a large index in random order.
// The connection's worker only.
#pragma once

#include <cstdint>
#include <vector>

#include "sql/limits/memory_budget.h"

namespace lockstep::sql {

class CacheLoan {
 public:
  // `own_pages` is the ordinary size. `budget` outlives the loan; if it is null, nothing is lent.
  CacheLoan(MemoryBudget* budget, std::uint32_t own_pages)
      : budget_(budget), own_pages_(own_pages) {}
  ~CacheLoan() { end(); }
  CacheLoan(const CacheLoan&) = delete;
  CacheLoan& operator=(const CacheLoan&) = delete;

  // The size that the cache should have now.
  [[nodiscard]] std::uint32_t pages() const { return own_pages_ + borrowed_pages_; }
  // Notes that this page was not in the cache. Returns whether pages() has changed.
  bool note_miss(std::uint32_t page);
  // Returns the memory and forgets the misses. Returns whether pages() has changed.
  bool end();

 private:
  bool is_repeated_miss(std::uint32_t page);
  bool give_back();

  MemoryBudget* const budget_;
  const std::uint32_t own_pages_;
  std::uint32_t borrowed_pages_ = 0;
  std::uint64_t misses_ = 0;
  std::uint32_t repeated_misses_ = 0;  // In the current window.
  std::uint32_t last_page_ = 0;
  std::vector<bool> missed_once_;  // By page.
  std::vector<bool> missed_twice_;
};

}  // namespace lockstep::sql
