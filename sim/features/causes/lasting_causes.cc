#include "sim/features/causes/lasting_causes.h"

#include <algorithm>
#include <cstdint>

#include "sim/features/causes/error_table.h"
#include "sim/machine/cause_ledger.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kLookInterval = milliseconds(100);
// A state counts as the consequence of a cause if it appears within this time.
constexpr Duration kConsequenceDelay = seconds(2);
// An election that ends sooner needs no entry, so a needless one does not excuse itself.
constexpr Duration kLongElection = seconds(1);
constexpr Duration kLongLag = seconds(1);
constexpr std::uint64_t kSmallWindowBytes = 32 << 10;
// A node measures its free space every 2 s at most, by a clock that may be slow.
constexpr Duration kFreeSpaceAge = milliseconds(2'200);

}  // namespace

LastingCauses::LastingCauses(World& world)
    : world_(world),
      ledger_(world.trace().causes()),
      led_at_(world.size()),
      terms_(world.size()),
      goals_(world.size()) {}

void LastingCauses::after_step(const Machine& machine) {
  if (machine.node().core().role() == raft::Role::leader) led_at_[machine.number()] = world_.now();
  terms_[machine.number()] = machine.node().core().term();
  if (world_.now() < next_look_) return;
  next_look_ = world_.now() + kLookInterval;
  look();
  for (std::size_t i = 0; i < world_.size(); ++i) {
    const Machine& each = world_.machine(i);
    if (!each.running()) continue;
    if (lags_by_small_window(each) ||
        (each.node().applied() < committed_ && was_disturbed(i, world_.now() - kConsequenceDelay)))
      ledger_.note(CauseKind::catch_up, {i});
  }
  committed_ = LogIndex{world_.raft_oracle().committed().size()};
  prolong_election();
  prolong_old_free_space();
}

// If the seed allows only a few entries in flight, a distant follower falls behind without a fault.
bool LastingCauses::lags_by_small_window(const Machine& machine) {
  Goal& goal = goals_[machine.number()];
  if (machine.node().applied() >= goal.index) goal = {committed_, world_.now()};
  return world_.now() - goal.since >= kLongLag &&
         world_.swarm().node.raft.inflight_bytes_max <= kSmallWindowBytes;
}

// Votes can split many times. A node that was cut off as a candidate also deposes the leader when
// it returns, however late that is.
void LastingCauses::prolong_election() {
  const std::optional<std::size_t> leader = world_.leader();
  if (leader && terms_[*leader] == std::ranges::max(terms_))
    had_leader_at_ = world_.now();
  else if (world_.now() - had_leader_at_ >= kLongElection &&
           was_disturbed(std::nullopt, world_.now() - kConsequenceDelay))
    ledger_.note(CauseKind::election);
}

// A worker measures the free space. A paused node reads the others' reports only when it resumes.
void LastingCauses::prolong_old_free_space() {
  const TimePoint since = world_.now() - kFreeSpaceAge;
  for (std::size_t i = 0; i < world_.size(); ++i) {
    const auto is_delayed_by = [&](CauseKind cause) {
      return ledger_.has_lasted(cause, {i}, world_.now() - kLookInterval);
    };
    const auto may_be_unread = [&](const CauseLedger::Entry& entry) {
      return entry.until >= since &&
             (entry.cause == CauseKind::full_disk || entry.cause == CauseKind::old_free_space);
    };
    if ((is_delayed_by(CauseKind::pause) &&
         std::ranges::any_of(ledger_.entries(), may_be_unread)) ||
        (may_see_full_disk(i) &&
         (is_delayed_by(CauseKind::stalled_worker) || is_delayed_by(CauseKind::slow_job))))
      ledger_.note(CauseKind::old_free_space, {i});
  }
}

bool LastingCauses::may_see_full_disk(std::size_t node) const {
  const TimePoint since = world_.now() - kFreeSpaceAge;
  return ledger_.has_lasted(CauseKind::full_disk, {node}, since) ||
         ledger_.has_lasted(CauseKind::old_free_space, {node}, since);
}

void LastingCauses::look() {
  // A repair without injected damage violates an invariant of its own.
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (world_.damage(i).any_file || world_.machine(i).repairing())
      ledger_.note(CauseKind::damaged_disk, {i});
  if (world_.raft_oracle().allows_recovery()) ledger_.note(CauseKind::forced_recovery);
  // A node joins after its start, and a leader removes or demotes a member after that one's faults.
  if (has_unusual_members() && was_disturbed(std::nullopt, world_.now() - kConsequenceDelay))
    ledger_.note(CauseKind::membership_change);
}

void LastingCauses::taken_for_leader(const NodeId& node) {
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (world_.machine(i).name() == node.value) led_at_[i] = world_.now();
}

bool LastingCauses::has_led_since(std::size_t node, TimePoint time) const {
  const std::optional<TimePoint>& led_at = led_at_[node];
  return led_at && *led_at >= time;
}

bool LastingCauses::has_unusual_members() const {
  for (std::size_t i = 0; i < world_.size(); ++i) {
    if (!world_.machine(i).running()) continue;
    const auto& members = world_.machine(i).node().core().membership().members;
    const auto voters = std::ranges::count(members, true, &raft::Member::voter);
    if (members.size() != world_.size() || static_cast<std::size_t>(voters) != world_.swarm().nodes)
      return true;
  }
  return false;
}

bool LastingCauses::was_disturbed(std::optional<std::size_t> node, TimePoint time) const {
  return std::ranges::any_of(ledger_.entries(), [&](const CauseLedger::Entry& entry) {
    const CausePlace& place = entry.place;
    return entry.until >= time && kOutages.has(entry.cause) &&
           (!node || place == CausePlace{} || place.node == node || place.peer == node);
  });
}

}  // namespace lockstep::sim
