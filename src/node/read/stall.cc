#include "node/read/stall.h"

#include "base/bugs.h"

namespace lockstep::node {

void Stall::heard_leader(TimePoint now, LogIndex leader_applied, LogIndex applied) {
  // A new leader may have applied less than the previous one.
  if (leader_applied <= applied) return gap_.reset();
  const bool continues = gap_ && gap_->applied == applied;
  gap_ = Gap{
      .applied = applied, .leader_applied = leader_applied, .since = continues ? gap_->since : now};
}

std::optional<LogIndex> Stall::behind(TimePoint now, LogIndex applied) const {
  if (!gap_ || gap_->applied != applied || LOCKSTEP_BUG(stalled_follower_ready))
    return std::nullopt;
  if (now - gap_->since < kStallLimit() && !LOCKSTEP_BUG(lagging_follower_unready))
    return std::nullopt;
  return gap_->leader_applied;
}

}  // namespace lockstep::node
