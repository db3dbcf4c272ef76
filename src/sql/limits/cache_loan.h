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
  // A writer's miss costs system calls. A reader copies the page from a mapping, which is several
  // times cheaper than the page fault of new memory.
  static constexpr std::uint8_t kWriterMisses = 2;
  static constexpr std::uint8_t kReaderMisses = 8;

  // `own_pages` is the ordinary size. `budget` outlives the loan; if it is null, nothing is lent.
  // A page's first `tolerated_misses` do not count as repeated.
  CacheLoan(MemoryBudget* budget, std::uint32_t own_pages,
            std::uint8_t tolerated_misses = kWriterMisses)
      : budget_(budget), own_pages_(own_pages), tolerated_misses_(tolerated_misses) {}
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
  const std::uint8_t tolerated_misses_;
  std::uint32_t borrowed_pages_ = 0;
  std::uint64_t misses_ = 0;
  std::uint32_t repeated_misses_ = 0;  // In the current window.
  std::uint32_t last_page_ = 0;
  std::vector<std::uint8_t> misses_by_page_;
};

}  // namespace lockstep::sql
