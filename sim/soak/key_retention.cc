#include "sim/soak/key_retention.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>

#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kDocumentedKeys = 10'000;
// Keys are deleted only by later writes with a key. Each must delete at least this many.
constexpr std::uint64_t kDeletionsPerKey = 2;

}  // namespace

void KeyRetentionOracle::after_burst(const std::vector<RowCommit>& commits) {
  for (const RowCommit& commit : commits) {
    if (commit.write.key == 0) continue;
    keys_.push_back({.commit = commit, .touches_before = traffic_.touches()});
    expire_for(commit);
  }
  if (keys_.empty()) return;
  check_oldest_owed();
  if (!cluster_.ok()) return;
  static_assert(excluded("the system tables of an aged node"));
  const auto stored = cluster_.query(
      fmt::format("SELECT count(*), sum(entry < {}) FROM sqlite_lockstep_keys", deleted_before_));
  if (!stored) return;
  cluster_.sizes.keys = std::max(cluster_.sizes.keys, static_cast<std::uint64_t>(stored->at(0)));
  if (deleted_before_ > 0)
    cluster_.expect("data kept beyond its retention", stored->at(1) == 0,
                    "{} of {} idempotency keys are from before index {}, although they are older "
                    "than 24 hours and not among the newest {}",
                    stored->at(1), stored->at(0), deleted_before_, kDocumentedKeys);
}

// Keys are deleted in order. The row of a write queue is renewed in place while it is in the newer
// half of the keys, and so can hold back those behind it.
void KeyRetentionOracle::expire_for(const RowCommit& newest) {
  static_assert(excluded("late timers and deletions"));
  deletions_owed_ += kDeletionsPerKey;
  while (keys_.size() > kDocumentedKeys + 1 &&
         keys_[kDocumentedKeys / 2].commit.acknowledged + kDocumentedRetention < newest.sent) {
    const std::uint64_t rows = 1 + keys_[1].touches_before - keys_[0].touches_before;
    if (deletions_owed_ < rows) return;
    deletions_owed_ -= rows;
    deleted_before_ = keys_.front().commit.index;
    keys_.pop_front();
  }
  deletions_owed_ = 0;
}

void KeyRetentionOracle::check_oldest_owed() {
  for (std::size_t i = 0; i < keys_.size(); ++i) {
    const RowCommit& commit = keys_[i].commit;
    const std::uint64_t newer = keys_.size() - 1 - i + traffic_.touches() - keys_[i].touches_before;
    const Duration age = cluster_.now() - commit.sent;
    if (newer >= kDocumentedKeys && age >= kDocumentedRetention) continue;
    const bool is_remembered = traffic_.is_remembered(commit);
    cluster_.expect("data deleted before its retention ended", is_remembered,
                    "the write at index {} was executed again, although its idempotency key is {} "
                    "minutes old and {} keys are newer",
                    commit.index, age / std::chrono::minutes(1), newer);
    return;
  }
}

}  // namespace lockstep::sim
