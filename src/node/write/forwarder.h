// Forwarder: passes a client's request to another node, at most once, and serves what others pass
// here.
//
// Frames may be doubled and late, and a write must not run twice. The receiver remembers the ids it
// has seen; what its memory cannot cover, because it may have led and restarted since, it does not
// serve (and does not call "not leader" either: an earlier copy may have been executed).
//
// A write can run for minutes, and a frame can be lost. So the leader reports every second which
// requests it is still serving, and the sender can tell a slow request from a lost one.
//
// An attempt (wire/attempt.h) is settled even if its reply never comes. It can commit only in the
// term that it names, and the entry that commits it holds its receipt. The sender sees every
// committed entry. So without a receipt, the attempt has had no effect once an entry of a later
// term is committed, or once the sender has reached the index in the leader's SettleReply.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <span>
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

  // See Node::forward(), Node::forward_to() and Node::attempt().
  void forward(wire::Forward request, Duration timeout, ForwardLimit limit,
               std::shared_ptr<sql::Demand> demand, ForwardFn done);
  void forward_to(const NodeId& owner, wire::Forward request, Duration timeout,
                  std::shared_ptr<sql::Demand> demand, ForwardFn done);
  void attempt(wire::Forward request, AttemptTerms terms, AttemptFn done);
  void on_reply(const NodeId& from, wire::ForwardReply reply);
  // The client whose request another node passed here has gone.
  void on_drop(const NodeId& from, const wire::ForwardDrop& drop);
  // Another node passed a request here; it is served by `serve` and answered to `from`.
  void on_request(const NodeId& from, wire::Forward request, const ServeForwardFn& serve);
  void on_settle_request(const NodeId& from, const wire::SettleRequest& request);
  void on_settle_reply(const wire::SettleReply& reply);
  // Must be given every committed entry, in order. It may be given some again.
  void committed(std::span<const raft::Entry> entries);
  // The core's term or leader changed: requests that were sent to an earlier leader are undecided.
  void status_changed();
  // The requests that have been sent and have no outcome yet.
  [[nodiscard]] std::size_t pending() const { return pending_.size(); }
  // See Node::leaderless_for().
  [[nodiscard]] std::optional<Duration> leaderless_for() const;

 private:
  struct Settlement {
    bool may_commit = true;
    TimePoint ask_at;                         // When to send the next SettleRequest.
    bool has_no_reply = false;                // No useful reply will come.
    std::optional<LogIndex> last = {};        // SettleReply::last.
    std::optional<Committed> committed = {};  // Its receipt was seen,
    TimePoint committed_at = {};              // at this time.
  };
  struct Pending {
    NodeId to;
    wire::ForwardKind kind = wire::ForwardKind::once;
    Term term;
    TimePoint deadline;
    Duration extension;  // Of the deadline, from each report of the leader; zero: none.
    std::shared_ptr<sql::Demand> demand;  // null: there always is
    AttemptFn done;
    bool is_dropped = false;                    // the leader was told
    std::optional<Settlement> settlement = {};  // Only of an attempt.
  };
  struct Served {
    std::shared_ptr<sql::Demand> demand;
    bool is_slow = false;  // It was already there at the last round of reports.
  };
  void send_to_leader(wire::Forward request, AttemptTerms terms, AttemptFn done);
  void send(const NodeId& to, wire::Forward request, AttemptTerms terms, AttemptFn done);
  void sweep();
  void report_served();
  void report_running(const NodeId& to, std::uint64_t id);
  [[nodiscard]] bool leads_in(Term term) const;
  // forwarder_attempts.cc
  [[nodiscard]] std::optional<AttemptOutcome> outcome_of(const Pending& pending) const;
  void settle_attempts();
  void ask_to_settle(std::uint64_t id, Pending& pending);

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
  raft::Position committed_;  // The last entry given to committed().
  bool has_known_leader_ = false;
  std::optional<TimePoint> leader_lost_at_;
  Ticker sweeper_;   // while something is pending
  Ticker reporter_;  // while something is served
  Lifeline life_;
};

}  // namespace lockstep::node
