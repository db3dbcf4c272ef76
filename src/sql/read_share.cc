#include "sql/read_share.h"

#include <algorithm>

#include "sql/memory_budget.h"

namespace lockstep::sql {

ReadShare::~ReadShare() {
  if (taken_ > 0 && budget_ != nullptr) budget_->end_read(taken_);
}

bool ReadShare::may_keep(std::uint64_t bytes) {
  if (bytes <= taken_) return true;
  if (budget_ == nullptr || !budget_->grow_read(taken_, bytes)) return false;
  taken_ = bytes;
  return true;
}

bool ReadShare::grow(std::uint64_t bytes) {
  constexpr std::uint64_t kStepBytes = 1u << 20;
  const std::uint64_t wanted = std::max(taken_, 2 * (bytes + kStepBytes));
  if (on_trial_ || (budget_ != nullptr && !budget_->grow_read(taken_, wanted))) {
    was_short_ = true;
    return false;
  }
  taken_ = wanted;
  covered_ = wanted / 2;
  return true;
}

}  // namespace lockstep::sql
