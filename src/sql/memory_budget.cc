#include "sql/memory_budget.h"

#include <algorithm>

namespace lockstep::sql {

std::uint64_t MemoryBudget::left_for_connections(std::uint64_t pieces) const {
  return std::max(bytes_ / 4 + pieces, bytes_ - std::min<std::uint64_t>(bytes_, reads_));
}

std::uint64_t MemoryBudget::kept_for_connections() const {
  return std::max<std::uint64_t>(connections_, bytes_ / 4);
}

bool MemoryBudget::begin_overdraft() {
  return !has_overdrawer_.exchange(true);
}

bool MemoryBudget::is_overdrawn() const {
  return kept_for_connections() + reads_ > bytes_;
}

bool MemoryBudget::grow_read(std::uint64_t before, std::uint64_t after) {
  const std::uint64_t connections = kept_for_connections();
  for (std::uint64_t all = reads_;;) {
    const std::uint64_t others = all - before;
    if (others > 0 && connections + others + after > bytes_) return false;
    if (reads_.compare_exchange_weak(all, others + after)) return true;
  }
}

}  // namespace lockstep::sql
