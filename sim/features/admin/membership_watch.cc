#include "sim/features/admin/membership_watch.h"

#include <ranges>

namespace lockstep::sim {

MembershipWatch::MembershipWatch(World& world) : world_(world), newest_(world.size()) {
  world.on_member_step.listen([this](const Machine& machine) { look(machine); });
}

void MembershipWatch::look(const Machine& machine) {
  const raft::Core& core = machine.node().core();
  const LogIndex index = core.membership_index();
  const bool is_in_log = index >= core.first_index();
  const Key key{index, is_in_log ? core.term_at(index).value() : Term{}};
  if (std::exchange(newest_[machine.number()], key) == key || changes_.contains(key)) return;
  Change& change = changes_[key];
  change.after = core.membership();
  change.before = is_in_log ? core.membership_at(index.prev()) : change.after;
  if (core.role() == raft::Role::leader && key.second == core.term())
    on_append.emit(machine, change);
}

bool MembershipWatch::any_since(LogIndex index,
                                const std::function<bool(const Change&)>& holds) const {
  const auto& committed = world_.raft_oracle().committed();
  for (const auto& [key, change] : std::views::reverse(changes_)) {
    const auto& [at, term] = key;
    if (at.value > committed.size()) continue;
    const Term committed_term = at == LogIndex{} ? Term{} : committed[at.value - 1].term;
    if (term != Term{} && committed_term != Term{} && term != committed_term) continue;
    if (holds(change)) return true;
    if (at <= index) break;
  }
  return false;
}

}  // namespace lockstep::sim
