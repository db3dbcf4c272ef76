#include "node/consensus/cluster_identity.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "node/startup/recovery.h"

namespace lockstep::node {
namespace {

LogIndex last_membership_of(ClusterId cluster, const raft::Recovered& recovered) {
  LogIndex last = recovered.base_membership.cluster == cluster ? recovered.base.index : LogIndex{};
  for (const auto& [index, membership] : recovered.memberships)
    if (membership.cluster == cluster) last = index;
  return last;
}

}  // namespace

ClusterIdentity::Stored::Stored(const storage::VoteFile::Cluster& vote, const raft::Recovered& log)
    : cluster(vote),
      old_id_until(last_membership_of(vote.recovered_from, log)),
      id_until(last_membership_of(vote.id, log)) {}

ClusterIdentity::ClusterIdentity(const raft::Core& core, const Stored& stored,
                                 raft::Membership recover_members, Persist persist)
    : core_(core),
      persist_(std::move(persist)),
      id_(stored.cluster.id),
      old_id_(stored.cluster.recovered_from),
      recovery_id_(stored.cluster.recovery),
      recovery_requested_(stored.cluster.recovering),
      old_id_until_(stored.old_id_until),
      id_until_(stored.id_until),
      recover_members_(std::move(recover_members)) {}

ClusterId ClusterIdentity::committed_id() const {
  return core_.membership_at(core_.commit()).cluster;
}

bool ClusterIdentity::is_new_id(ClusterId id) const {
  return id != old_id_ && is_name_by_recovery(recovery_id_, id);
}

// The new ID, committed or not, or nil if the log does not have it.
ClusterId ClusterIdentity::new_id_in_log() const {
  const ClusterId id = core_.is_recovering() ? ClusterId{} : core_.membership().cluster;
  return is_new_id(id) ? id : ClusterId{};
}

ClusterId ClusterIdentity::cluster() const {
  if (recovery_requested_) return is_recovering() ? recovery_id_ : committed_id();
  if (!id_.is_nil()) return id_;
  // All bootstrapping nodes have the same first entry, so it counts before it is committed.
  const bool has_bootstrapped = core_.first_index() == LogIndex{1} &&
                                core_.last_index() >= LogIndex{1} && core_.commit() == LogIndex{};
  return has_bootstrapped ? core_.membership_at(LogIndex{1}).cluster : committed_id();
}

std::array<ClusterId, 2> ClusterIdentity::other_ids() const {
  return {recovery_id_, is_recovering() ? new_id_in_log() : ClusterId{}};
}

bool ClusterIdentity::is_own(ClusterId id) const {
  if (id == cluster()) return true;
  return !id.is_nil() && (id == other_ids()[0] || id == other_ids()[1]);
}

bool ClusterIdentity::had_no_id() const {
  const LogIndex first = std::max(core_.first_index().prev(), LogIndex{1});
  if (core_.last_index() < first) return false;
  const raft::Membership& oldest = core_.membership_at(first);
  return !oldest.members.empty() && oldest.cluster.is_nil();
}

bool ClusterIdentity::is_recovering() const {
  if (!recovery_requested_) return false;
  // The commit index may be far behind after a start, and a crash can lose an entry that is not
  // durable here yet.
  const LogIndex kept = core_.apply_limit();
  return kept <= old_id_until_ || !is_new_id(core_.membership_at(kept).cluster);
}

bool ClusterIdentity::is_repair_request(const wire::Frame& frame) const {
  const bool fetches = std::holds_alternative<wire::LogAsk>(frame.body) ||
                       std::holds_alternative<wire::ImageAsk>(frame.body) ||
                       std::holds_alternative<wire::PieceReply>(frame.body);
  const bool has_old_id = !recovery_id_.is_nil() && !old_id_.is_nil() && frame.cluster == old_id_;
  return fetches && has_old_id && core_.membership().find(frame.from) != nullptr &&
         !core_.membership().has_replaced(frame.from, frame.since);
}

ClusterId ClusterIdentity::id_for(const NodeId& to, const wire::FrameBody& body) const {
  const auto* piece = std::get_if<wire::Piece>(&body);
  const bool is_repair_response = std::holds_alternative<wire::LogReply>(body) ||
                                  (piece != nullptr && piece->track == wire::Track::requests) ||
                                  std::holds_alternative<wire::ImageReply>(body);
  if (is_repair_response && repairing_.contains(to)) return old_id_;
  if (using_recovery_id_.contains(to)) return recovery_id_;
  // A node that joined after the recovery knows only the ID in its log.
  const bool joined_later = is_recovering() && recover_members_.find(to) == nullptr;
  return joined_later && !new_id_in_log().is_nil() ? new_id_in_log() : cluster();
}

void ClusterIdentity::note_sender(const NodeId& node, ClusterId id) {
  if (core_.membership().find(node) != nullptr && !recovery_id_.is_nil() && id == recovery_id_)
    using_recovery_id_.insert(node);
  else
    using_recovery_id_.erase(node);
  repairing_.erase(node);
}

void ClusterIdentity::end_recovery() {
  if (!recovery_requested_ || is_recovering()) return;
  recovery_requested_ = false;
  store_committed_id();
}

void ClusterIdentity::follow_log() {
  if (recovery_requested_ || id_.is_nil() || core_.commit() < core_.fence().index) return;
  const ClusterId committed = committed_id();
  if (committed == id_ || !is_new_id(committed)) return;
  if (core_.membership_index_at(core_.commit()) > id_until_) store_committed_id();
}

void ClusterIdentity::store_committed_id() {
  id_ = committed_id();
  id_until_ = core_.membership_index_at(core_.commit());
  persist_(id_);
}

}  // namespace lockstep::node
