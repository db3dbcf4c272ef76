// Tells a slow read from one that waits for a cluster without a quorum. A node takes about 5 s to
// give such a read up, and Ruby's other threads run only while the busy handler is being called. A
// slow read must not call that handler, because it would not on a file.
//
// So after 250 ms, and then every second, another thread sends a trivial query. If that fails, or
// takes 250 ms too, the cluster counts as unavailable for the rest of the request.
#pragma once

#include <chrono>
#include <future>

#include "client/stream/cluster.h"

namespace lockstep::library {

class OutageProbe {
 public:
  using Clock = std::chrono::steady_clock;

  // The request begins now. The cluster is never destroyed, so the query may outlive this object.
  explicit OutageProbe(client::Cluster& cluster);

  // Returns when advance() should be called next.
  [[nodiscard]] Clock::time_point due_time() const { return due_time_; }
  // Returns true if the cluster seems unavailable. It does not block.
  bool advance();

 private:
  client::Cluster& cluster_;
  Clock::time_point due_time_;
  std::future<bool> is_available_;  // It is valid from a query's start until its verdict.
};

}  // namespace lockstep::library
