// Decides when a new leader has collected the open transactions. Until then it admits no write,
// which could take their rowids or change what they have read. Only availability depends on this.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "raft/core.h"

namespace lockstep::node {

class Takeover {
 public:
  explicit Takeover(const raft::Options& raft)
      : self_(raft.self),
        election_timeout_(raft.election_timeout),
        heartbeat_interval_(raft.heartbeat_interval) {}

  // As a follower, this node has received a message from its leader.
  void heard_leader(const NodeId& leader, TimePoint now);
  void begin(TimePoint now) { began_ = now; }
  void end();
  [[nodiscard]] bool is_active() const { return began_.has_value(); }
  // A member has listed its streams that need the leader.
  void listed(const NodeId& member, const std::vector<std::uint64_t>& streams);
  // The user of this stream may not write. It is not awaited, although the leader keeps nothing of
  // its step, and a list may still name it.
  void refused(std::uint64_t stream);
  // `has_arrived` says whether a step of that stream has. Precondition: is_active().
  [[nodiscard]] bool is_complete(const raft::Core& core, TimePoint now,
                                 const std::function<bool(std::uint64_t)>& has_arrived) const;

 private:
  const NodeId self_;
  const Duration election_timeout_;
  const Duration heartbeat_interval_;
  NodeId last_leader_;
  TimePoint last_leader_heard_;
  std::optional<TimePoint> began_;
  std::map<NodeId, std::vector<std::uint64_t>> lists_;
  std::set<std::uint64_t> refused_;  // It grows for at most one election timeout.
};

}  // namespace lockstep::node
