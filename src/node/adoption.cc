#include "node/adoption.h"

#include "node/node.h"
#include "node/settings.h"
#include "storage/at_rest.h"
#include "storage/raft_log.h"
#include "storage/vote_file.h"

namespace lockstep::node {

raft::Membership cluster_of_one(const NodeOptions& options) {
  raft::Membership alone;
  alone.put({options.self, options.raft_addr, true, options.api_addr});
  alone.cluster = options.new_cluster;
  alone.settings = encode(own_settings(options));
  return alone;
}

Status adopt_database(env::Disk& disk, const NodeOptions& options,
                      std::optional<storage::DurableState>& found) {
  if (!found || !storage::is_ownerless(*found)) return {};
  const raft::Membership alone = cluster_of_one(options);
  TRY_ASSIGN(const auto vote, storage::VoteFile::open(disk, options.self));
  TRY(vote->store({.term = found->term, .vote = std::nullopt}));
  TRY_ASSIGN(const auto opened, storage::RaftLog::open(disk, options.log));
  TRY(opened.log->reset({.index = found->index, .term = found->term}, alone));
  // Last: from here on the others count, and a folder without them is damaged.
  found->image_membership = encode(alone);
  return storage::replace_manifest(disk, *found);
}

}  // namespace lockstep::node
