// Stall tells whether a follower has stopped applying its log: it has applied nothing for
// kStallLimit while the leader has applied more. Such a node is not ready.
//
// The measure is the leader's applied index, not the commit index. An entry that is slow or
// impossible to apply everywhere therefore takes no node out of a load balancer. The leader names
// that index in each replica consistency check (node/health/comparison.h), every two seconds.
// Event-loop thread only.
#pragma once

#include <optional>

#include "base/ids.h"
#include "base/instruments.h"
#include "base/time.h"

namespace lockstep::node {

inline constexpr Tunable<Duration> kStallLimit{"ready_stall_timeout", seconds(10)};

class Stall {
 public:
  // The leader reports that it has applied up to `leader_applied`.
  void heard_leader(TimePoint now, LogIndex leader_applied, LogIndex applied);
  // The leader's applied index if this node is stalled at `applied`, otherwise nullopt.
  [[nodiscard]] std::optional<LogIndex> behind(TimePoint now, LogIndex applied) const;

 private:
  struct Gap {
    LogIndex applied;
    LogIndex leader_applied;
    TimePoint since;  // When this node, at `applied`, first heard that the leader had applied more.
  };
  std::optional<Gap> gap_;
};

}  // namespace lockstep::node
