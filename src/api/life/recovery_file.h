// raft/peers.json in the data directory lists the members with which a cluster continues after it
// has lost its quorum for good. Every survivor gets the same file. It is read at the start, and
// renamed to peers.info once the recovery is committed.
//   [{"id": "1", "address": "host:port", "non_voter": false}]
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "node/node.h"
#include "raft/membership.h"

namespace lockstep::api {

// Returns the members in such a text. Errc::invalid, in one line: it is not JSON of this form, an
// ID or address is missing or listed twice, an address is not host:port, or there is no voter.
Result<raft::Membership> parse_recovery_members(std::string_view text);

// Errc::invalid unless `members` has the node `self` at `raft_addr`.
Status check_recovery_lists(const raft::Membership& members, const NodeId& self,
                            const std::string& raft_addr);

// Whether the recovery is committed and the cluster has a leader.
bool is_recovered(const node::NodeStatus& status);

}  // namespace lockstep::api
