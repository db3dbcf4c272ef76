#include "sql/limits/cache_loan.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "sql/util/file_layout.h"

namespace lockstep::sql {
namespace {

// A page with SQLite's and the allocator's headers.
constexpr std::uint64_t kCachedPageBytes = kPageBytes + 320;
// A miss this close after the previous one belongs to a scan.
constexpr std::uint32_t kScanStridePages = 8;
// The misses are judged in windows of this fraction of the ordinary size. If most of a window's
// misses were repeated, the cache grows by as many pages as the window has.
constexpr std::uint32_t kLoanStepDivisor = 4;

}  // namespace

bool CacheLoan::is_repeated_miss(std::uint32_t page) {
  if (page - std::exchange(last_page_, page) <= kScanStridePages) return false;
  if (page >= misses_by_page_.size()) misses_by_page_.resize(std::size_t{page} + 1);
  if (misses_by_page_[page] == tolerated_misses_) return true;
  ++misses_by_page_[page];
  return false;
}

bool CacheLoan::note_miss(std::uint32_t page) {
  if (budget_ == nullptr || ++misses_ <= own_pages_) return false;
  const std::uint32_t step = std::max<std::uint32_t>(1, own_pages_ / kLoanStepDivisor);
  if (is_repeated_miss(page)) ++repeated_misses_;
  if ((misses_ - own_pages_) % step != 0) return false;
  const bool is_too_small = 2 * std::exchange(repeated_misses_, 0) > step;
  if (budget_->recalls_loans()) return give_back();
  if (!is_too_small || !budget_->lend(step * kCachedPageBytes)) return false;
  borrowed_pages_ += step;
  return true;
}

bool CacheLoan::give_back() {
  if (borrowed_pages_ == 0) return false;
  budget_->take_back(std::exchange(borrowed_pages_, 0) * kCachedPageBytes);
  return true;
}

bool CacheLoan::end() {
  if (std::exchange(misses_, 0) <= own_pages_) return false;
  repeated_misses_ = 0;
  misses_by_page_ = std::vector<std::uint8_t>();
  return give_back();
}

}  // namespace lockstep::sql
