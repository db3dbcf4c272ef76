#include "node/snapshot/wal_drain.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kDrainTickInterval{"wal_drain_tick", milliseconds(5)};
// Finding the oldest reader visits every stream, which is too slow to do for each write.
constexpr Tunable<Duration> kLookAgainAfter{"wal_drain_recheck", milliseconds(20)};
// A stalled or full disk must not keep reads waiting in one drain after another.
constexpr Tunable<Duration> kRestAfterStall{"wal_drain_backoff", seconds(1)};
// Below the limit, a failed drain is repeated when the WAL has grown by this fraction of it.
constexpr Tunable<std::uint64_t> kRetryGrowthDivisor{"wal_drain_growth_divisor", 8};

}  // namespace

WalDrain::WalDrain(env::Env env, std::uint64_t wal_bytes_max, Listener listener)
    : clock_(env.clock),
      limit_(wal_bytes_max),
      listener_(std::move(listener)),
      ticker_(env, kDrainTickInterval(), [this] { tick(); }) {}

void WalDrain::update(std::uint64_t wal_bytes, bool may_begin) {
  bytes_ = wal_bytes;
  if (!concerns(bytes_)) {
    retry_bytes_ = 0;
    return;
  }
  if (is_active() || !may_begin || bytes_ < retry_bytes_ || clock_.now() < retry_at_) return;
  // The delay does not apply at the limit, because the entries that waited during an abandoned
  // drain can fill the WAL before it ends.
  if (bytes_ < limit_ && clock_.now() < look_again_at_) return;
  if (LOCKSTEP_BUG(wal_never_restarts)) return;
  const std::optional<Duration> oldest = listener_.oldest_reader();
  if (!oldest) return;
  if (is_futile(*oldest)) {
    look_again_at_ = clock_.now() + kLookAgainAfter();
    return;
  }
  deadline_ = clock_.now() + drain_time_max();
  ticker_.start();
  listener_.changed(true);
}

// Such a read may run for minutes, and nothing interrupts it below the limit.
bool WalDrain::is_futile(Duration oldest_reader) const {
  return oldest_reader >= kLongReadAge() && bytes_ < limit_;
}

void WalDrain::tick() {
  if (clock_.now() >= deadline_) return end(kRestAfterStall());
  const std::optional<Duration> oldest = listener_.oldest_reader();
  if (oldest && is_futile(*oldest)) return end(Duration::zero());
  is_ready_ = !oldest;
  listener_.tick();
}

void WalDrain::checkpoint_finished(bool has_failed) {
  if (!is_active()) return;
  if (has_failed) return end(kRestAfterStall());
  if (!concerns(bytes_)) end(Duration::zero());
}

void WalDrain::end(Duration rest) {
  ticker_.stop();
  is_ready_ = false;
  retry_bytes_ = concerns(bytes_) ? std::min(bytes_ + limit_ / kRetryGrowthDivisor(), limit_) : 0;
  retry_at_ = clock_.now() + rest;
  listener_.changed(false);
}

}  // namespace lockstep::node
