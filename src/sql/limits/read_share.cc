#include "sql/limits/read_share.h"

#include <utility>

namespace lockstep::sql {

ReadShare::~ReadShare() {
  if (taken_ > 0 && budget_ != nullptr) budget_->end_read(taken_);
  if (overdraws_) budget_->end_overdraft();
}

bool ReadShare::may_keep(std::uint64_t bytes) {
  const std::uint64_t wanted = bytes <= grain_.step_bytes ? 0 : bytes;
  if (budget_ == nullptr) return wanted == 0;
  if (wanted > taken_) return take(wanted);
  // Others may be waiting for it, as this one can.
  if (is_parked() && taken_ <= 2 * (grain_.light_bytes + grain_.step_bytes))
    budget_->end_read(std::exchange(taken_, wanted) - wanted);
  if (overdraws_ && (taken_ == 0 || !budget_->is_overdrawn())) {
    overdraws_ = false;
    budget_->end_overdraft();
  }
  return true;
}

bool ReadShare::covers_much(std::uint64_t bytes) {
  // The one that overdraws may wait for a client that takes nothing.
  constexpr int kMomentsMax = 6'000;
  const bool is_little = bytes <= grain_.light_bytes;
  if (!on_trial_ && ((is_little && !is_parked()) || 2 * bytes <= taken_)) return true;
  for (int moments = 0; !on_trial_ && moments < kMomentsMax; ++moments) {
    const std::uint64_t wanted = 2 * (bytes + grain_.step_bytes);
    if (take(wanted) || (is_little && overdraw(wanted))) return true;
    if (!is_little || was_short_ || !parking_->wait()) break;
  }
  was_short_ = true;
  return false;
}

bool ReadShare::overdraw(std::uint64_t bytes) {
  overdraws_ = overdraws_ || budget_->begin_overdraft();
  if (overdraws_) budget_->overdraw(bytes - std::exchange(taken_, bytes));
  return overdraws_;
}

bool ReadShare::take(std::uint64_t bytes) {
  if (budget_ != nullptr && !budget_->grow_read(taken_, bytes)) return false;
  taken_ = bytes;
  return true;
}

}  // namespace lockstep::sql
