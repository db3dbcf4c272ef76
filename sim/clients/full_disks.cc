#include "sim/clients/full_disks.h"

#include <algorithm>

#include "sim/machine/cause_ledger.h"

namespace lockstep::sim {
namespace {

// A node measures its disk every 2 s at most (`disk_quota_interval`), and a leader believes a
// voter's report for 3 s at most (`probe_reachable_lifetime`). The rest covers the drift of clocks,
// and delays that are too short to be in the ledger.
constexpr Duration kQuotaLifetime = seconds(2 + 3 + 2);

// Each of these can hold up a measurement or its report, without a bound.
bool delays_quota(CauseKind cause) {
  return cause == CauseKind::pause || cause == CauseKind::stalled_worker ||
         cause == CauseKind::slow_job || cause == CauseKind::slow_statement ||
         cause == CauseKind::late_message || cause == CauseKind::clock_skew;
}

// Counts the time without such a delay since all disks have had room. The ledger has only the
// latest occurrence of a cause, so all time from the previous call until its end counts as delayed.
class QuotaAge {
 public:
  explicit QuotaAge(World& world) : world_(world) {}

  std::optional<TimePoint> last_effect() {
    std::optional<TimePoint> full_until;
    TimePoint delayed_until = updated_at_;
    for (const CauseLedger::Entry& entry : world_.trace().causes().entries()) {
      if (entry.cause == CauseKind::full_disk || entry.cause == CauseKind::old_free_space)
        full_until = std::max(full_until.value_or(entry.until), entry.until);
      if (delays_quota(entry.cause)) delayed_until = std::max(delayed_until, entry.until);
    }
    if (!full_until) return std::nullopt;
    const TimePoint now = world_.now();
    if (*full_until >= updated_at_) remaining_ = kQuotaLifetime;
    updated_at_ = now;
    if (remaining_ == Duration::zero()) return last_effect_;
    const TimePoint undelayed_from = std::min(now, std::max(*full_until, delayed_until));
    const Duration aged = std::min(remaining_, now - undelayed_from);
    remaining_ -= aged;
    last_effect_ = undelayed_from + aged;
    return last_effect_;
  }

 private:
  World& world_;
  TimePoint updated_at_{};
  TimePoint last_effect_{};
  Duration remaining_{};
};

}  // namespace

std::optional<TimePoint> last_effect_of_full_disk(World& world) {
  return world.part<QuotaAge>().last_effect();
}

}  // namespace lockstep::sim
