// Caretaker does the periodic work of one running node. It takes the snapshots of -raft-snap-int,
// has a leader remove silent members, reports changes of the membership to the audit log, and
// notices that this node was removed. Event-loop thread only.
#pragma once

#include <functional>
#include <map>

#include "api/life/life_options.h"
#include "api/life/reaper.h"
#include "api/request/audit.h"
#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/node.h"

namespace lockstep::api {

class Caretaker {
 public:
  struct Options {
    LifeOptions life;
    Audit* audit = nullptr;  // May be null.
    // It is called once, when this node turns out to be no member any more. May be empty.
    std::function<void()> removed = {};
  };

  // `env` and `node` outlive this object.
  Caretaker(const env::Env& env, node::Node& node, Options options);

 private:
  void after(Duration delay, void (Caretaker::*task)());
  void check_members();
  void audit_changes(const node::NodeStatus& status);
  void check_own_removal(const node::NodeStatus& status);
  void reap(const NodeId& id);
  void take_snapshot();

  const env::Env env_;
  node::Node& node_;
  Options options_;
  Reaper reaper_;
  std::map<NodeId, raft::Member> members_;  // At the last check.
  bool was_member_ = false;                 // At the last check.
  bool is_reaping_ = false;
  node::Lifeline life_;
};

}  // namespace lockstep::api
