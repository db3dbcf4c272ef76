#include "sql/limits/memory_budget.h"

#include <algorithm>

namespace lockstep::sql {

std::uint64_t MemoryBudget::left_beside(std::uint64_t taken, std::uint64_t pieces) const {
  return std::max(bytes_ / 4 + pieces, bytes_ - std::min(bytes_, taken));
}

std::uint64_t MemoryBudget::left_for_connections(std::uint64_t pieces) const {
  return left_beside(reads_, pieces);
}

std::uint64_t MemoryBudget::left_for_requests(std::uint64_t pieces) const {
  return left_beside(reads_ + writes_, pieces);
}

std::uint64_t MemoryBudget::kept_from_reads() const {
  return std::max<std::uint64_t>(connections_, bytes_ / 4) + writes_;
}

bool MemoryBudget::begin_overdraft() {
  return !has_overdrawer_.exchange(true);
}

bool MemoryBudget::is_overdrawn() const {
  return kept_from_reads() + reads_ > bytes_;
}

bool MemoryBudget::is_unused() const {
  return connections_ == 0 && reads_ == 0 && writes_ == 0 && !has_overdrawer_;
}

bool MemoryBudget::grow_read(std::uint64_t before, std::uint64_t after) {
  const std::uint64_t kept = kept_from_reads();
  for (std::uint64_t all = reads_;;) {
    const std::uint64_t others = all - before;
    if (others > 0 && kept + others + after > bytes_) return false;
    if (reads_.compare_exchange_weak(all, others + after)) return true;
  }
}

}  // namespace lockstep::sql
