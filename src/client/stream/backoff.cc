#include "client/stream/backoff.h"

#include <algorithm>
#include <cstdint>

namespace lockstep::client {

bool Backoff::has_time() {
  const TimePoint now = platform_->now();
  if (!deadline_) deadline_ = now + timeout_;
  return now < *deadline_;
}

bool Backoff::wait(int stop) {
  const TimePoint now = platform_->now();
  if (!deadline_) deadline_ = now + timeout_;
  if (now >= *deadline_) return false;
  if (pause_ > Duration{}) {
    const auto half = static_cast<std::uint64_t>(pause_.count() / 2);
    const Duration jitter(platform_->random_bits()[0] % half);
    platform_->sleep(std::min(pause_ - jitter, *deadline_ - now), stop);
  }
  pause_ = std::clamp<Duration>(2 * pause_, milliseconds(10), milliseconds(500));
  return !platform_->is_stopped(stop);
}

}  // namespace lockstep::client
