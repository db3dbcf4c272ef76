#include "api/life/reaper.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"

namespace lockstep::api {

std::optional<NodeId> Reaper::look(const node::NodeStatus& status, const LastContact& last_contact,
                                   TimePoint now) {
  const bool leads = status.role == raft::Role::leader;
  if (!leads || status.term != term_) silences_.clear();
  term_ = status.term;
  if (!leads || LOCKSTEP_BUG(silent_member_kept)) return std::nullopt;

  std::map<NodeId, Silence> silent;
  std::optional<NodeId> due;
  for (const auto& peer : status.members) {
    const NodeId& id = peer.member.id;
    if (id == status.self || peer.reachable) continue;
    const auto known = silences_.find(id);
    const bool was_silent =
        known != silences_.end() && known->second.admission == peer.member.since;
    const TimePoint unreachable_since = was_silent ? known->second.since : now;
    // Probes are sent only once a second, so a lossy link can lose all of them for a while.
    const TimePoint since =
        std::max(unreachable_since, last_contact(id).value_or(unreachable_since));
    silent.emplace(id, Silence{.admission = peer.member.since, .since = since});
    const Duration timeout = peer.member.voter ? options_.voters : options_.read_replicas;
    const bool is_over = now - since >= timeout || LOCKSTEP_BUG(live_member_reaped);
    if (due || timeout == Duration::zero()) continue;
    if (is_over) {
      due = id;
    } else if (now - unreachable_since >= timeout) {
      LOCKSTEP_DEFENCE(reap_spares_replicating_member);
    }
  }
  silences_ = std::move(silent);
  return due;
}

}  // namespace lockstep::api
