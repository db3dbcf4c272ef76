// RemoteReads: a follower's side of linearizable reads. It asks the leader for the index to wait
// for. An ask serves all reads that began before it was first sent, and no others. Up to
// Consensus::read_overlap() asks are under way at once.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>

#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/ticker.h"
#include "node/consensus/consensus.h"

namespace lockstep::node {

class RemoteReads {
 public:
  using IndexFn = std::move_only_function<void(Result<LogIndex>)>;

  // `run` differs per start of this node, so that no late answer to an earlier run is taken.
  // `ask_here` asks this node's own core, for reads that were waiting when it became the leader.
  RemoteReads(env::Env env, std::uint32_t run, Consensus& consensus,
              std::function<void(IndexFn)> ask_here);

  // The read is linearizable once the index is applied here. no_leader: nobody to ask. not_leader:
  // the leader lost its role. timeout: no answer by `deadline`. busy: too many are waiting.
  void ask(TimePoint deadline, IndexFn done);
  void on_reply(const NodeId& from, const wire::ReadReply& reply);
  // The core's term or leader changed: an answer of the earlier one may never come.
  void status_changed();

 private:
  struct Waiting {
    TimePoint deadline;
    IndexFn done;
    std::uint64_t ask = 0;  // The ID of the first ask that was sent after the read began.
  };
  void send_if_due();
  void send();
  void post_last_ask();
  void look_after();
  void expire();

  env::Env env_;
  Consensus& consensus_;
  const std::function<void(IndexFn)> ask_here_;
  std::uint64_t last_id_;
  std::deque<Waiting> waiting_;  // for the next ask
  std::deque<Waiting> asked_;    // for an answer, in the order of their asks
  NodeId leader_;                // whom those were sent to
  TimePoint sent_at_{};          // of last_id_, for the first time
  bool will_send_ = false;       // when raft::kReadSpacing has passed
  Ticker asker_;                 // while reads wait
  Lifeline life_;
};

}  // namespace lockstep::node
