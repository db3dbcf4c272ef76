// Forwarder: passes a client's request to the leader, at most once, and serves what others pass
// here.
//
// Frames may be doubled and late, and a write must not run twice. The receiver remembers the ids it
// has seen; what its memory cannot cover, because it may have led and restarted since, it does not
// serve (and does not call "not leader" either: an earlier copy may have been executed).
//
// A write can run for minutes, and a frame can be lost. So the leader reports every second which
// requests it is still serving, and the sender can tell a slow request from a lost one.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/ticker.h"
#include "node/common/types.h"
#include "node/consensus/consensus.h"
#include "node/write/seen_requests.h"

namespace lockstep::node {

class Forwarder {
 public:
  // `run`: differs per start of this node. `started_in`: the term this run of the node began with.
  Forwarder(env::Env env, NodeId self, std::uint32_t run, Term started_in, Consensus& consensus);

  // See Node::forward().
  void forward(wire::Forward request, Duration timeout, ForwardLimit limit,
               std::shared_ptr<sql::Demand> demand, ForwardFn done);
  void on_reply(wire::ForwardReply reply);
  // The client whose request another node passed here has gone.
  void on_drop(const NodeId& from, const wire::ForwardDrop& drop);
  // Another node passed a request here; it is served by `serve` and answered to `from`.
  void on_request(const NodeId& from, wire::Forward request, const ServeForwardFn& serve);
  // The core's term or leader changed: requests that were sent to an earlier leader are undecided.
  void status_changed();

 private:
  struct Pending {
    Term term;
    TimePoint deadline;
    Duration extension;  // Of the deadline, from each report of the leader; zero: none.
    std::shared_ptr<sql::Demand> demand;  // null: there always is
    ForwardFn done;
    bool is_dropped = false;  // the leader was told
  };
  struct Served {
    std::shared_ptr<sql::Demand> demand;
    bool is_slow = false;  // It was already there at the last round of reports.
  };
  void sweep();
  void report_served();

  env::Env env_;
  const NodeId self_;
  const Term started_in_;
  Consensus& consensus_;
  std::map<std::uint64_t, Pending> pending_;
  std::map<std::pair<NodeId, std::uint64_t>, Served> served_;
  std::uint64_t last_id_;
  // Long requests are of a run of their own: so many short ones may overtake one that it would be
  // taken for seen.
  std::uint64_t last_long_id_;
  SeenRequests seen_;
  Ticker sweeper_;   // while something is pending
  Ticker reporter_;  // while something is served
  Lifeline life_;
};

}  // namespace lockstep::node
