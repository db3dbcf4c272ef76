#include "node/stream/owner/snapshot_pool.h"

#include <utility>

#include "base/check.h"
#include "base/instruments.h"

namespace lockstep::node {
namespace {

// Longer than a drain of the WAL.
constexpr Tunable<Duration> kHeldTimeMax{"read_snapshot_wait", seconds(3)};
constexpr Tunable<std::size_t> kSpareSnapshotsMax{"spare_read_snapshots", 16};
constexpr Tunable<Duration> kSpareSnapshotTime{"spare_read_snapshot_time", seconds(10)};
// Closing a connection with a large schema blocks the event loop for a moment.
constexpr int kSnapshotsClosedAtOnce = 4;

}  // namespace

std::optional<StreamSnapshot> SnapshotPool::take() {
  if (taken_ >= limit_) return std::nullopt;
  ++taken_;
  if (spare_.empty()) return StreamSnapshot{std::make_unique<sql::ReadSnapshot>()};
  StreamSnapshot snapshot{std::move(spare_.back().connection)};
  spare_.pop_back();
  return snapshot;
}

void SnapshotPool::give_back(StreamSnapshot snapshot, TimePoint now) {
  CHECK(taken_ > 0 && snapshot.connection != nullptr);
  --taken_;
  snapshot.connection->end();
  spare_.push_back({std::move(snapshot.connection), now});
}

bool SnapshotPool::close_unused(TimePoint now) {
  for (int closed = 0; spare_.size() > kSpareSnapshotsMax(); ++closed) {
    if (closed == kSnapshotsClosedAtOnce || now - spare_.front().since < kSpareSnapshotTime())
      return true;
    spare_.erase(spare_.begin());
  }
  return false;
}

void SnapshotPool::wait(Waiter waiter) {
  CHECK(is_held_);
  waiters_.push_back(std::move(waiter));
}

// More transactions may have gathered than can have a snapshot at once. They leave a quarter of the
// snapshots to those that arrive now, which do not wait for one.
void SnapshotPool::resume_waiters(TimePoint now) {
  const std::size_t share = limit_ - limit_ / 4;
  for (auto next = waiters_.begin(); next != waiters_.end();) {
    if (!next->demand->has_ended() && (is_held_ || taken_ >= share) &&
        now - next->since < kHeldTimeMax()) {
      ++next;
      continue;
    }
    auto resume = std::move(next->resume);
    next = waiters_.erase(next);
    resume();
  }
}

}  // namespace lockstep::node
