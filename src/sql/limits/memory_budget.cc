#include "sql/limits/memory_budget.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace lockstep::sql {

std::uint64_t MemoryBudget::used() {
  const Held held(lock_);
  return reserved() + lent_;
}

bool MemoryBudget::lend(std::uint64_t bytes) {
  const Held held(lock_);
  if (lent_ + bytes > bytes_ / 4 || reserved() + lent_ + bytes > bytes_ / 4 * 3) return false;
  lent_ += bytes;
  return true;
}

void MemoryBudget::take_back(std::uint64_t bytes) {
  const Held held(lock_);
  CHECK(bytes <= lent_);
  lent_ -= bytes;
}

bool MemoryBudget::recalls_loans() {
  return used() > bytes_ - bytes_ / 8;
}

bool MemoryBudget::change(MemoryFor use, std::uint64_t before, std::uint64_t after,
                          bool is_forced) {
  const Held held(lock_);
  std::uint64_t& own = used_[std::to_underlying(use)];
  const std::uint64_t total = reserved() - before + after;
  const bool fits = use == MemoryFor::answer
                        ? total <= bytes_ || own - before + after <= bytes_ / 8
                        : total <= bytes_ - bytes_ / 8 || (use == MemoryFor::read && own == before);
  const bool is_granted = after <= before || fits || is_forced;
  // Giving up in the same step lets the last of several growing reservations succeed.
  own += (is_granted ? after : 0) - before;
  return is_granted;
}

bool MemoryReservation::grow_to(std::uint64_t bytes) {
  if (budget_ == nullptr) return true;
  bytes = std::min(bytes, budget_->capacity() / 4 * 3);
  if (bytes <= bytes_) return true;
  const bool is_granted = budget_->change(use_, bytes_, bytes);
  bytes_ = is_granted ? bytes : 0;
  return is_granted;
}

void MemoryReservation::release() {
  if (bytes_ > 0) budget_->change(use_, std::exchange(bytes_, 0), 0);
}

}  // namespace lockstep::sql
