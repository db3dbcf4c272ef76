// A data folder may hold a database and no node yet: `lockstep import` leaves it so (migration/),
// and its manifest names a state whose membership has no members. The node that opens it first
// founds a cluster of itself alone, whose log begins behind that state: so who it is, where it is
// reached, and what the cluster settles on is told by the flags of that start.
#pragma once

#include <optional>

#include "base/result.h"
#include "env/disk.h"
#include "raft/membership.h"
#include "storage/meta/manifest.h"

namespace lockstep::node {

struct NodeOptions;

// What a node founds by itself.
raft::Membership cluster_of_one(const NodeOptions& options);

// Does nothing but where `found`, the folder's manifest, names such a state; afterwards it says
// what the manifest does then. A crash leaves a folder of which the same node can do it again.
// Before anything is opened. Errc::refused, and nothing is written: the other files are of a
// node that had another database. Else the failures of the vote file, the log and the manifest.
Status adopt_database(env::Disk& disk, const NodeOptions& options,
                      std::optional<storage::DurableState>& found);

}  // namespace lockstep::node
