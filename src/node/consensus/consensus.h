// Consensus: one raft::Core with its hands. It passes events in, carries the effects out (writes to
// the log lane, messages to peers, deadlines to timers) and tells the listener the rest.
//
// consensus_posts.cc: what goes to other nodes.
#pragma once

#include <expected>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "env/env.h"
#include "node/common/leader_changes.h"
#include "node/common/lifeline.h"
#include "node/consensus/cluster_identity.h"
#include "node/consensus/commit_marker.h"
#include "node/consensus/deferred_entries.h"
#include "node/consensus/entry_cache.h"
#include "node/consensus/log_writer.h"
#include "node/consensus/raft_event_log.h"
#include "node/transport/addresses.h"
#include "node/transport/freight.h"
#include "raft/core.h"
#include "wire/frames.h"

namespace lockstep::node {

class Consensus;

// While one is there, its node calls no election of its own accord (it answers those of others).
class ElectionHold {
 public:
  explicit ElectionHold(Consensus& consensus);
  // Ends it too, but leaves it to the next event to find that an election is due.
  ~ElectionHold();
  ElectionHold(const ElectionHold&) = delete;
  ElectionHold& operator=(const ElectionHold&) = delete;
  // Ends it, and looks at once whether an election is due.
  void release();

 private:
  Consensus* consensus_;  // null: released
};

class Consensus {
 public:
  // All are called inside a turn, after the core's step; they may call back into Consensus.
  struct Listener {
    std::function<void(const raft::Accepted&)> accepted;
    std::function<void(const raft::Refused&)> refused;
    std::function<void(const raft::ReadGranted&)> read_granted;
    std::function<void()> apply_more;
    std::function<void()> status_changed;
    std::function<void()> disk_idle;  // the log lane has nothing queued: the time to propose
    std::function<void(const raft::ImageWanted&)> image_wanted;
    std::function<void()> contradicted;  // see raft::Effects
    std::function<void(bool)> space;  // false: the disk is full, nothing is persisted; true: again
    // By freight(): see there.
    std::function<void(wire::Track, FreightReceiver::Portion, std::function<void()>)> frame;
    std::function<void(Error)> failed;
  };

  struct Options {
    raft::Options raft;
    std::uint64_t seed = 0;
    std::uint32_t run = 0;
    std::uint64_t piece_bytes = 0;  // see NodeOptions
    std::uint64_t cache_bytes_max = 0;
    std::uint64_t log_batch_bytes_max = 0;    // see LogWriter
    std::string raft_addr;                    // this node's
    storage::VoteFile::Cluster cluster = {};  // nil if the log alone says which
    raft::Position since = {};                // see raft::Member
    // The members of the recovery that is asked for, if one is.
    raft::Membership recover_members = {};
    LeaderChanges leader_changes = {};  // Counted by earlier incarnations.
  };

  Consensus(env::Env env, Options options, storage::RaftLog& log, storage::VoteFile& vote,
            raft::Recovered recovered, Listener listener);

  void start();
  void bootstrap(const raft::Membership& membership);
  // A core's message arrived from the network. False: see raft::Effects::disbelieved.
  bool receive(raft::Message message);
  // Appends an entry to the leader's log.
  std::expected<raft::Position, raft::Refusal> propose(raft::EntryKind kind, Blob payload = {});
  // Says that more proposals are likely to follow the next one at once. Its entry then waits for
  // them, until a proposal without this call or flush_deferred(), and at most for 2 ms.
  void defer_next_proposal() { defers_next_ = true; }
  void flush_deferred();
  void read(raft::RequestId id, const std::optional<raft::Asker>& asker = {});
  // How many read rounds, or requests for a read index, may be under way at once.
  [[nodiscard]] std::size_t read_overlap() const;
  // A read waits for `index`. Unless it is known to be committed, the leader is asked to say so as
  // soon as it is.
  void await_commit(LogIndex index);
  // See the functions of raft::Core with these names.
  void commit_awaited(const NodeId& from, LogIndex index);
  void commit_reported(const NodeId& from, raft::Position at);
  void change_membership(raft::RequestId id, const NodeId& node,
                         std::optional<raft::Member> member);
  void name_cluster(raft::RequestId id, ClusterId cluster);
  void change_settings(raft::RequestId id, std::string settings);
  void transfer(raft::RequestId id, std::optional<NodeId> target);
  // This node was let into `cluster`: `done` once that, and its fence (raft::Core::set_fence()), is
  // durable and in force.
  void admit(const storage::VoteFile::Admission& admission, ClusterId cluster,
             std::move_only_function<void()> done);
  // Keeps in mind what Claims knows: see storage::VoteFile::Cluster.
  void keep_claims(bool founded_alone, ClusterId claimed_by);
  // Stops leading, if it does.
  void resign();
  // The log forgets the entries up to `index`, at leisure. Precondition: they are in the durable
  // database.
  void compact(LogIndex index);
  // Entries up to `index` are applied: the cache may let go of them.
  void applied(LogIndex index);

  [[nodiscard]] const raft::Core& core() const { return core_; }
  [[nodiscard]] LeaderChanges leader_changes() const { return events_.leader_changes(); }
  [[nodiscard]] const EntryCache& cache() const { return cache_; }
  // For what came of long frames.
  [[nodiscard]] Freight& freight() { return freight_; }
  [[nodiscard]] bool disk_idle() const { return writer_.idle() && deferred_.empty(); }
  // How long the oldest write that is under way has been so, but for the time that its length
  // accounts for; zero if none is.
  [[nodiscard]] Duration disk_waits() const;
  [[nodiscard]] ClusterIdentity& identity() { return identity_; }
  [[nodiscard]] const ClusterIdentity& identity() const { return identity_; }
  // Since when this node is a member, as far as it was told (raft::Member::since).
  [[nodiscard]] raft::Position since() const { return since_; }
  // Its place is another one's by now, who was let in later under the same id: what the log says of
  // that id is not of this node.
  [[nodiscard]] bool is_replaced() const { return core_.membership().has_replaced(self_, since_); }
  // The newest membership that is committed as far as this node knows, and where it stands.
  [[nodiscard]] const raft::Membership& committed_membership() const;
  // Whether the cluster enforces foreign keys (node/common/settings.h); nullopt: it has not settled
  // yet.
  [[nodiscard]] std::optional<bool> foreign_keys() const;
  // The same for a stream that has no value of its own.
  [[nodiscard]] std::optional<bool> stream_foreign_keys() const;
  // The newest cluster version that this node knows to be committed. Only its formats, or older
  // ones, may be sent and written. After a restart it may be lower for a while.
  [[nodiscard]] wire::ClusterVersion cluster_version() const;
  // How many bytes this run of the node has added to the log.
  [[nodiscard]] std::uint64_t log_bytes_written() const { return writer_.bytes_written(); }
  // Reads entries [first, end) of at most `bytes_max` from the log, on its lane. Precondition: all
  // are durable, and none is compacted. A failure is final and goes to Listener::failed.
  void fetch(LogIndex first, LogIndex end, std::uint64_t bytes_max,
             std::function<void(std::vector<raft::Entry>)> done);
  // Where a node is reached: see AddressBook. Empty if unknown.
  [[nodiscard]] std::string address_of(const NodeId& id) const;
  // Sends a frame to a node by name; dropped if its address is unknown. See wire/frames.h.
  void post(const NodeId& to, wire::FrameBody body);
  // The same to an address; `to` may be empty where frames allow it. Nothing if it is empty.
  void post_to(const std::string& address, const NodeId& to, wire::FrameBody body);
  // A frame came from `id`, which says that it listens at `address` and belongs to `cluster`.
  // False: see AddressBook::note().
  [[nodiscard]] bool note_sender(const NodeId& id, const std::string& address, ClusterId cluster);

 private:
  // The core consumes `recovered`, so `stored` is derived from it first.
  Consensus(const ClusterIdentity::Stored& stored, env::Env env, Options&& options,
            storage::RaftLog& log, storage::VoteFile& vote, raft::Recovered&& recovered,
            Listener&& listener);

  template <class Step>
  void step(Step step);
  void carry_out(raft::Effects& effects);
  void defer(raft::Effects& effects);
  void write_to_log(raft::Write write);
  Freight::Listener freight_listener();
  [[nodiscard]] Term term_for_chunks() const;
  void alive(const NodeId& from, Term term);
  void send(raft::Message message);
  void fetch_and_send(raft::Message message);
  [[nodiscard]] bool is_strangers(const std::string& address, const NodeId& to,
                                  const wire::FrameBody& body) const;
  void persisted(Ticket ticket);
  void set_deadline(TimePoint deadline);
  void store_cluster_id(ClusterId cluster);
  friend class ElectionHold;
  void hold_elections(bool held);
  void look_at_deadline();

  env::Env env_;
  const NodeId self_;
  const std::string raft_addr_;
  raft::Position since_;
  storage::RaftLog& log_;
  raft::Core core_;
  ClusterIdentity identity_;
  RaftEventLog events_;
  EntryCache cache_;
  LogWriter writer_;
  CommitMarker marker_{env_, core_, log_,
                       [this](Error error) { listener_.failed(std::move(error)); }};
  Listener listener_;
  TimePoint deadline_ = kNever;
  env::TimerId timer_;
  const std::uint64_t deferred_bytes_max_;
  DeferredEntries deferred_;
  env::TimerId deferral_timer_;
  bool defers_next_ = false;
  raft::Position awaited_;  // The index and term of the last wire::CommitAsk.
  unsigned holds_ = 0;      // ElectionHolds that are there
  std::optional<TimePoint> disk_busy_since_;
  const std::uint64_t fetches_max_;  // per follower
  // Reads of old entries under way, per follower: bounded, what exceeds it is dropped and asked for
  // again.
  std::map<NodeId, std::set<LogIndex>> fetching_;  // by their first entries
  AddressBook addresses_;
  Freight freight_;
  Lifeline life_;
};

}  // namespace lockstep::node
