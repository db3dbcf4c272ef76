#include "node/stream/takeover.h"

#include <algorithm>

#include "base/instruments.h"

namespace lockstep::node {
namespace {

// A member that has responded to none of this many heartbeats is not waited for.
constexpr Tunable<int> kHeartbeatsForContact{"takeover_heartbeats", 3};

}  // namespace

void Takeover::heard_leader(const NodeId& leader, TimePoint now) {
  if (last_leader_ != leader) last_leader_ = leader;
  last_leader_heard_ = now;
}

void Takeover::end() {
  began_.reset();
  lists_.clear();
  refused_.clear();
}

void Takeover::listed(const NodeId& member, const std::vector<std::uint64_t>& streams) {
  if (is_active()) lists_.insert_or_assign(member, streams);
}

void Takeover::refused(std::uint64_t stream) {
  if (is_active()) refused_.insert(stream);
}

bool Takeover::is_complete(const raft::Core& core, TimePoint now,
                           const std::function<bool(std::uint64_t)>& has_arrived) const {
  const TimePoint began = began_.value();
  if (now - began >= election_timeout_) return true;
  const bool awaits_contact = now - began < kHeartbeatsForContact() * heartbeat_interval_;
  const bool has_leader_failed = began - last_leader_heard_ >= election_timeout_;
  const auto is_settled = [&](std::uint64_t stream) {
    return has_arrived(stream) || refused_.contains(stream);
  };
  return std::ranges::all_of(core.membership().members, [&](const raft::Member& member) {
    const auto list = lists_.find(member.id);
    if (list != lists_.end()) return std::ranges::all_of(list->second, is_settled);
    if (member.id == self_ || core.last_contact(member.id)) return false;
    return !awaits_contact || (has_leader_failed && member.id == last_leader_);
  });
}

}  // namespace lockstep::node
