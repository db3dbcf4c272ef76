// Sends a request to rqlite's endpoints the way that a stream sends its own: to the leader, only
// within the stream's cluster, and not for long to a frozen node. Calls block.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "base/result.h"
#include "client/stream/cluster.h"

namespace lockstep::shell {

class ClusterSender {
 public:
  // `cluster` outlives it.
  ClusterSender(client::Cluster& cluster, client::Waiting how) : waiting(how), cluster_(cluster) {}

  // Returns a dated idempotency key, or nothing if the addresses do not respond like nodes.
  std::optional<std::string> make_key();
  // Makes one attempt. Errc::unknown: the request was sent, and no whole response has arrived.
  // After Errc::refused, another attempt may succeed.
  Result<client::Answer> send(const client::Request& request, const client::Receiver& receiver);

  // The limit of `waiting` on silence has ended an attempt.
  [[nodiscard]] bool has_timed_out() const { return has_timed_out_; }

  client::Waiting waiting;

 private:
  Status find_node();

  client::Cluster& cluster_;
  std::string cluster_id_;           // All attempts go to this cluster.
  std::optional<std::size_t> node_;  // It has just shown that it belongs to the cluster.
  bool has_timed_out_ = false;
};

}  // namespace lockstep::shell
