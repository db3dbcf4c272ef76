// ClusterIdentity decides which cluster this node belongs to, and which cluster ID it sends to and
// accepts from each peer. These rules keep two clusters from exchanging Raft messages.
//
// The ID changes only in a forced recovery (node/startup/recovery.h), which involves three IDs: the
// old one, a recovery ID that follows from the recovery file, and the new one that the elected
// leader writes to the log.
//
//   State                        cluster()                 Also accepted
//   not admitted or bootstrapped nil
//   bootstrapped                 the ID in the log
//   admitted                     the ID in the vote file
//   recovery not committed       the recovery ID           the new ID, once it is in the log
//   recovery committed           the new ID                the recovery ID
//
// In the last two states, a member that must repair its storage first still uses the old ID, and
// may fetch entries and snapshots with it. Event-loop thread only.
#pragma once

#include <array>
#include <functional>
#include <set>

#include "base/ids.h"
#include "raft/core.h"
#include "storage/meta/vote_file.h"
#include "wire/frames.h"

namespace lockstep::node {

class ClusterIdentity {
 public:
  // What the node found on its disk at the start.
  struct Stored {
    Stored(const storage::VoteFile::Cluster& vote, const raft::Recovered& log);

    storage::VoteFile::Cluster cluster;
    LogIndex old_id_until;  // The last membership entry with the ID from before the recovery.
    LogIndex id_until;      // The last membership entry with the vote file's ID.
  };
  // Writes the ID to the vote file, and marks the recovery there as finished.
  using Persist = std::function<void(ClusterId)>;

  // `core` must outlive this. `recover_members` are those of the recovery file, if there is one.
  ClusterIdentity(const raft::Core& core, const Stored& stored, raft::Membership recover_members,
                  Persist persist);

  // This node's cluster. It is nil if the node has none, or the cluster has no ID yet.
  [[nodiscard]] ClusterId cluster() const;
  // The ID from before the last recovery, or nil.
  [[nodiscard]] ClusterId recovered_from() const { return old_id_; }
  // The IDs that are also accepted (see the table). Unused elements are nil.
  [[nodiscard]] std::array<ClusterId, 2> other_ids() const;
  // Whether `id` is cluster() or one of other_ids().
  [[nodiscard]] bool is_own(ClusterId id) const;
  // Whether the log still begins with the members of a cluster that had no ID.
  [[nodiscard]] bool had_no_id() const;
  // Whether a recovery was requested and is not yet committed and durable here.
  [[nodiscard]] bool is_recovering() const;
  // Whether the frame is a repair request from a member that knows only the old ID.
  [[nodiscard]] bool is_repair_request(const wire::Frame& frame) const;
  // The ID by which `to` knows this cluster, for a frame with this body.
  [[nodiscard]] ClusterId id_for(const NodeId& to, const wire::FrameBody& body) const;

  // Records the cluster that admitted this node. The caller has made that durable.
  void admitted(ClusterId id) { id_ = id; }
  // Records the ID that a frame from `node` carried.
  void note_sender(const NodeId& node, ClusterId id);
  // Makes id_for() answer `node` with the old ID. Call it after note_sender().
  void note_repair_request(const NodeId& node) { repairing_.insert(node); }
  // Stores the new ID if a requested recovery has been committed.
  void end_recovery();
  // Call this after each step of the core. It adopts the ID of a repeated recovery with the same
  // file, of which this node learns only from its log.
  void follow_log();

 private:
  [[nodiscard]] ClusterId committed_id() const;
  [[nodiscard]] ClusterId new_id_in_log() const;
  [[nodiscard]] bool is_new_id(ClusterId id) const;
  void store_committed_id();

  const raft::Core& core_;
  Persist persist_;
  ClusterId id_;
  ClusterId old_id_;
  ClusterId recovery_id_;
  bool recovery_requested_;
  LogIndex old_id_until_;
  LogIndex id_until_;
  raft::Membership recover_members_;
  std::set<NodeId> using_recovery_id_;
  std::set<NodeId> repairing_;
};

}  // namespace lockstep::node
