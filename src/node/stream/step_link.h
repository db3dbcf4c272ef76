// Carries a step to the leader's StepServer and its reply back: by a call if this node leads, and
// otherwise as an attempt of the Forwarder. Event-loop thread only.
#pragma once

#include <functional>
#include <memory>

#include "node/common/compute_pool.h"
#include "node/common/lifeline.h"
#include "node/stream/step.h"
#include "node/stream/step_server.h"
#include "node/write/forwarder.h"

namespace lockstep::node {

class StepLink {
 public:
  struct Terms {
    bool may_write = true;  // See StreamRequest for these two.
    Credentials credentials = {};
    bool may_commit = true;
    std::shared_ptr<sql::Demand> demand = nullptr;
    StepOptions options = {};
  };

  StepLink(Consensus& consensus, Forwarder& forwarder, ComputePool& compute, StepServer& server)
      : consensus_(consensus), forwarder_(forwarder), compute_(compute), server_(server) {}

  // Sends the step once. `done` may be called inside the call.
  void send(Step step, Terms terms, StepFn done);
  // Serves a step that another node has sent.
  void serve(wire::Forward request, bool may_write, std::shared_ptr<sql::Demand> demand,
             std::move_only_function<void(wire::ForwardReply)> done);
  // Returns false if the list cannot be sent yet.
  bool report(const NodeId& self, wire::OpenStreams list);

 private:
  // Calls `done` with the result of `work`, which runs on a worker if it `is_long`.
  template <class Work, class Done>
  void convert(bool is_long, Work work, Done done);
  void on_outcome(AttemptOutcome outcome, bool may_commit, StepFn done);

  Consensus& consensus_;
  Forwarder& forwarder_;
  ComputePool& compute_;
  StepServer& server_;
  Lifeline life_;
};

}  // namespace lockstep::node
