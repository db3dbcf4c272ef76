#include "sim/features/causes/lasting_causes.h"

#include <algorithm>

#include "sim/features/causes/error_table.h"
#include "sim/machine/cause_ledger.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kLookInterval = milliseconds(100);
// A state counts as the consequence of a cause if it appears within this time.
constexpr Duration kConsequenceDelay = seconds(2);

}  // namespace

LastingCauses::LastingCauses(World& world)
    : world_(world), ledger_(world.trace().causes()), led_at_(world.size()) {}

void LastingCauses::after_step(const Machine& machine) {
  if (machine.node().core().role() == raft::Role::leader) led_at_[machine.number()] = world_.now();
  if (world_.now() < next_look_) return;
  next_look_ = world_.now() + kLookInterval;
  look();
  for (std::size_t i = 0; i < world_.size(); ++i) {
    const Machine& each = world_.machine(i);
    if (each.running() && each.node().applied() < committed_ &&
        was_disturbed(i, world_.now() - kConsequenceDelay))
      ledger_.note(CauseKind::catch_up, {i});
  }
  committed_ = LogIndex{world_.raft_oracle().committed().size()};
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
  const CauseSet outages = error_table()[static_cast<std::size_t>(ErrorKind::unavailable)].causes;
  return std::ranges::any_of(ledger_.entries(), [&](const CauseLedger::Entry& entry) {
    const CausePlace& place = entry.place;
    return entry.until >= time && outages.has(entry.cause) &&
           (!node || place == CausePlace{} || place.node == node || place.peer == node);
  });
}

}  // namespace lockstep::sim
