#include "api/life/reaper.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"

namespace lockstep::api {

std::optional<NodeId> Reaper::look(const node::NodeStatus& status, const LastContact& last_contact,
                                   TimePoint now) {
  const bool leads = status.role == raft::Role::leader;
  if (!leads || status.term != term_) silent_since_.clear();
  term_ = status.term;
  if (!leads || LOCKSTEP_BUG(silent_member_kept)) return std::nullopt;

  std::map<NodeId, TimePoint> silent;
  std::optional<NodeId> due;
  for (const auto& peer : status.members) {
    const NodeId& id = peer.member.id;
    if (id == status.self || peer.reachable) continue;
    const auto known = silent_since_.find(id);
    const TimePoint unreachable_since = known == silent_since_.end() ? now : known->second;
    // Probes are sent only once a second, so a lossy link can lose all of them for a while.
    const TimePoint since =
        std::max(unreachable_since, last_contact(id).value_or(unreachable_since));
    silent.emplace(id, since);
    const Duration timeout = peer.member.voter ? options_.voters : options_.read_replicas;
    const bool is_over = now - since >= timeout || LOCKSTEP_BUG(live_member_reaped);
    if (due || timeout == Duration::zero()) continue;
    if (is_over) {
      due = id;
    } else if (now - unreachable_since >= timeout) {
      LOCKSTEP_DEFENCE(reap_spares_replicating_member);
    }
  }
  silent_since_ = std::move(silent);
  return due;
}

}  // namespace lockstep::api
