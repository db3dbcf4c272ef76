#include "sim/features/service/late_commits.h"

#include "sim/features/service/limits.h"

namespace lockstep::sim {
namespace {

// A node needs less than this to hear of a new leader, or to send it a COMMIT again.
constexpr Duration kNodeReactionMax = milliseconds(50);

}  // namespace

void LateCommits::observe(TimePoint now, const Sample& sample) {
  if (sample.leads_in && *sample.leads_in > election_.term)
    election_ = {.term = *sample.leads_in, .at = now, .first_entry = sample.last};
  Applier& applier = appliers_[sample.machine];
  // A checkpoint can shrink the reported size before the drain ends.
  if (sample.wal_bytes >= wal_bytes_max_ - (wal_bytes_max_ / 4))
    applier.may_pause_until = now + kWalDrainLimit;
  const bool is_too_late =
      now + kNodeReactionMax >= election_.at + kTakeoverTimeouts * election_timeout_;
  if (is_too_late && sample.applied < election_.first_entry && now < applier.may_pause_until)
    applier.missed_election = election_.at;
}

bool LateCommits::has_missed_takeover(std::size_t machine, TimePoint sent) const {
  const auto found = appliers_.find(machine);
  if (found == appliers_.end()) return false;
  const std::optional<TimePoint>& elected = found->second.missed_election;
  return elected && sent < *elected + kNodeReactionMax;
}

}  // namespace lockstep::sim
