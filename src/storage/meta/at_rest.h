// What the files `manifest` and `vote` say while nobody has them open. Before a node's first turn.
#pragma once

#include <optional>
#include <string_view>

#include "base/result.h"
#include "env/disk.h"
#include "storage/meta/manifest.h"
#include "storage/meta/segment_mark.h"
#include "storage/meta/vote_file.h"

namespace lockstep::storage {

inline constexpr std::string_view kManifestName = "manifest";

// These write nothing. Errors as for Manifest::open() and VoteFile::open(), and Errc::not_found.
Result<std::optional<DurableState>> look_at_manifest(env::Disk& disk);
struct VoteAtRest {
  NodeId owner;
  Term term;
  SegmentMark newest;
  raft::Position fence = {};
  raft::Position since = {};
  VoteFile::Cluster cluster = {};
  std::optional<ClusterId> forgot_in = {};
  bool untouched = true;  // nothing that was stored there is a promise
};
Result<VoteAtRest> look_at_vote(env::Disk& disk);
// Errc::refused unless they are one.
Status check_owner(const NodeId& owner, const NodeId& self);

// A database that no node has yet: it belongs to the one that opens it first
// (node/startup/adoption.h).
bool is_ownerless(const DurableState& state);

// Makes a manifest that says `state`, in place of a damaged or missing one. A crash leaves that or
// this, never none: without a manifest the other files are nobody's.
Status replace_manifest(env::Disk& disk, const DurableState& state);

}  // namespace lockstep::storage
