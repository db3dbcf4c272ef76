// RaftEventLog tells the operator what the consensus core did: elections, votes, leader changes,
// step-downs and committed membership changes. It compares the core's state with what it saw last,
// so the core itself stays free of logging. It also counts leader changes for /metrics.
//
// A line is written only when the role, term, leader or committed membership changes. A node that
// repeats its pre-vote because it has no quorum therefore logs that once. Event-loop thread only.
#pragma once

#include <optional>
#include <string>

#include "base/ids.h"
#include "base/log.h"
#include "node/common/leader_changes.h"
#include "raft/core.h"

namespace lockstep::node {

class RaftEventLog {
 public:
  // `log` and `core` outlive this object. `earlier` is the count of the previous incarnation.
  RaftEventLog(LogSink& log, NodeId self, const raft::Core& core, LeaderChanges earlier);

  // Logs the state that was recovered from disk, if there is any.
  void started();
  // Call after the core's role, term or leader has changed.
  void status_changed();
  // Call after the core's commit index may have advanced.
  void commit_advanced();
  // While this is set, a step-down is reported as this node's own decision.
  void set_resigning(bool resigning) { resigning_ = resigning; }

  [[nodiscard]] LeaderChanges leader_changes() const { return leader_changes_; }

 private:
  void log_step_down();
  void log_campaign();
  void log_vote();
  void log_leader(const NodeId& leader);
  void log_member_change(const raft::Member& before, const raft::Member& after,
                         const std::string& at);
  void info(std::string_view module, const std::string& line);

  LogSink& log_;
  const NodeId self_;
  const raft::Core& core_;
  LeaderChanges leader_changes_;
  raft::Role role_ = raft::Role::follower;
  Term term_;
  std::optional<NodeId> leader_;
  Term voted_in_;
  bool campaigned_ = false;
  bool resigning_ = false;
  // The membership that was last reported, and the index of its entry.
  raft::Membership members_;
  LogIndex members_index_;
};

}  // namespace lockstep::node
