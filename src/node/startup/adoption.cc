#include "node/startup/adoption.h"

#include "node/common/options.h"
#include "node/common/settings.h"
#include "storage/log/raft_log.h"
#include "storage/meta/at_rest.h"
#include "storage/meta/vote_file.h"

namespace lockstep::node {
namespace {

// Beside an ownerless database there is no vote file, or what an adoption left that was cut off.
Status check_vacant(env::Disk& disk, Term term) {
  const auto vote = storage::look_at_vote(disk);
  if (!vote && vote.error().code != Errc::not_found) return std::unexpected(vote.error());
  if (!vote || (vote->term <= term && vote->newest.sequence == 0 && vote->cluster.id.is_nil()))
    return {};
  return fail(
      Errc::refused,
      "the database (db.sqlite, manifest) was created by `lockstep import`, but the other files "
      "belong to a node that had a different database: restore the original files, or start from "
      "the imported directory alone. To load a file into an existing cluster, use POST /db/load");
}

}  // namespace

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
  TRY(check_vacant(disk, found->term));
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
