#include "sql/read_share.h"

#include "sql/memory_budget.h"

namespace lockstep::sql {

ReadShare::~ReadShare() {
  if (taken_ > 0 && budget_ != nullptr) budget_->end_read(taken_);
}

std::uint64_t ReadShare::light_bytes() const {
  if (on_trial_) return kStepBytes;
  return is_parked_ != nullptr && *is_parked_ ? 2 * kStepBytes : kLightBytes;
}

bool ReadShare::grow(std::uint64_t bytes) {
  if (2 * bytes <= taken_) return true;
  const std::uint64_t wanted = 2 * (bytes + kStepBytes);
  if (on_trial_ || (budget_ != nullptr && !budget_->grow_read(taken_, wanted))) return false;
  taken_ = wanted;
  return true;
}

}  // namespace lockstep::sql
