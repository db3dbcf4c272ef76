// Going on after a quorum was lost for good, by a file that names who goes on
// (NodeOptions::recover_members). All who are given it force that membership (raft::Recovered) and
// call their cluster by a name that follows from the file, until whoever is elected has written
// another one into the log: half of that is drawn anew, so that the same file gives another cluster
// each time; the other half tells whose recovery it is of, so that entries of an earlier one, which
// somebody may yet have to catch up with, are not taken for its own.
#pragma once

#include "base/ids.h"
#include "base/result.h"
#include "raft/core.h"
#include "storage/meta/vote_file.h"

namespace lockstep::node {

struct Storage;

// What the members of a recovery call their cluster among themselves: all who were given the same
// file come to the same, whatever they held and wherever an earlier recovery left them, and nobody
// else does.
ClusterId name_among(const raft::Membership& members);
// The name that the cluster has from then on, of what was drawn for it.
ClusterId name_by_recovery(ClusterId among, ClusterId drawn);
// Whether it was made so.
bool is_name_by_recovery(ClusterId among, ClusterId name);

// What the log says last, committed or not.
const raft::Membership& newest_membership(const raft::Recovered& recovered);
bool log_holds(const raft::Recovered& recovered, raft::Position at);

// Whether the recovery that a vote file tells of has its entry in a log that ends with this name,
// committed or not: that says with whom the cluster goes on.
bool took_effect(const storage::VoteFile::Cluster& kept, ClusterId logged);

// Before a node starts, in any turn. `drawn` is a name that nobody has yet. Errc::refused: this
// node cannot take part, the text says what to do; else the vote file's failures, which are final.
Status recover(const raft::Membership& members, ClusterId drawn, Storage& storage);
// Likewise, without such a file: what one asked for is done, or not wanted any more.
Status end_recovery(Storage& storage);

}  // namespace lockstep::node
