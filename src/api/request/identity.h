// Tells a client which cluster and which node it has reached, so that it can stay with its cluster,
// and can leave a frozen node behind a load balancer. Event-loop thread only.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "api/request/context.h"

namespace lockstep::api {

// The headers of every response to this Hrana request, with the identity if it asks for that.
const std::shared_ptr<const Headers>& hrana_headers(Context& context, const Request& request);

// The value of X-Lockstep-Cluster-Id. It is empty while this node is in no cluster.
const std::string& cluster_text(Context& context);

// Adds what a request to /health asks about this node and another one. That route needs no login,
// so a node is named by a hash of its ID, and the cluster is not named.
void add_node_facts(const Context& context, const Request& request, Response& response);

struct OtherCluster {
  bool is_certain = false;  // If not, this node is in no cluster yet.
  std::string message;
};
// Says why this node must not serve a request that names its cluster.
std::optional<OtherCluster> check_cluster(Context& context, const Request& request);

}  // namespace lockstep::api
