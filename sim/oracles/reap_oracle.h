// ReapOracle checks -raft-reap-node-timeout and -raft-reap-read-only-node-timeout. A leader removes
// only a member that it has not heard from for the timeout, and begins to remove such a member
// within kReapDelayMax afterwards. It learns of a removal from the leader's log, as an operator
// would.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>

#include "api/life/life_options.h"
#include "base/instruments.h"
#include "sim/machine/machine.h"
#include "sim/oracles/violation.h"

namespace lockstep::sim {

// The documented 5 s, and a margin for late timers.
inline constexpr Duration kReapDelayMax = milliseconds(5'100);
// How often a node looks for silent members and for its own removal.
inline constexpr Tunable<Duration> kMemberCheckPeriod{"member_check_interval", seconds(1)};

// kReapDelayMax in this run. One check notices a silence, and another the end of the timeout.
inline Duration reap_delay_max() {
  return kReapDelayMax + 2 * (kMemberCheckPeriod() - kMemberCheckPeriod.production());
}

class ReapOracle {
 public:
  ReapOracle(Violations& violations, Trace& trace, api::ReapTimeouts timeouts)
      : violations_(violations), trace_(trace), timeouts_(timeouts) {}

  void after_step(TimePoint now, const Machine& machine);
  // A message from `sender` has reached `machine`.
  void delivered(const Machine& machine, const Machine& sender);
  // `machine` has logged this line of the module "reap".
  void logged(TimePoint now, const Machine& machine, std::string_view line);

 private:
  // What one machine has seen in its present term as leader.
  struct Leadership {
    std::uint64_t start = 0;
    Term term;
    LogIndex members_index;
    // On the leader's clock: the last Raft reply, or the moment when it first led that member.
    std::map<NodeId, TimePoint> heard;
    // In active time: the last message of any kind, or the last change of the membership.
    std::map<NodeId, Duration> silent_since;
    bool is_removing = false;
    Duration last_attempt_ended{};
  };
  [[nodiscard]] Duration timeout_of(const raft::Member& member) const {
    return member.voter ? timeouts_.voters : timeouts_.read_replicas;
  }
  void check_removal(TimePoint now, const Machine& machine, const NodeId& id);

  Violations& violations_;
  Trace& trace_;
  const api::ReapTimeouts timeouts_;
  std::map<std::size_t, Leadership> leaders_;  // By machine.
};

}  // namespace lockstep::sim
