// The explanation with which a new node exits when its join requests got no reply.
#pragma once

#include <string>
#include <vector>

#include "env/peers.h"

namespace lockstep::node {

// `asked`: the Raft addresses that the requests went to. `advertised`: this node's own Raft
// address. Names the transport's error for each address that could not be reached. Event-loop
// thread only.
std::string explain_missing_reply(const env::Peers& peers, const std::vector<std::string>& asked,
                                  const std::string& advertised);

}  // namespace lockstep::node
