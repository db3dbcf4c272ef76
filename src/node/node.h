// Node: one member of the cluster, the same code in production and in the simulator. It owns the
// consensus core and drives storage and SQL through lanes; everything it does is a turn.
//
// Life: open() recovers from the disk (synchronously, before any turn), start() begins; destroying
// the node at any moment between turns is legal and is what a crash does.
//
// All member functions are turns. Each `done` is called exactly once, inside the call or in a later
// turn, unless the node is destroyed first; it may call back into the node, but not destroy it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "env/env.h"
#include "node/common/read_terms.h"
#include "node/common/settings.h"
#include "raft/core.h"
#include "sql/database.h"
#include "storage/log/raft_log.h"
#include "wire/frames.h"

namespace lockstep::node {

struct NodeOptions {
  NodeId self;
  std::string raft_addr;  // advertised "host:port"
  std::string api_addr;   // advertised "http://host:port"
  std::string version;
  // Empty: a new node founds a cluster of its own. Otherwise "host:port" Raft addresses of members
  // to join through; a member finds others there that have moved.
  // (node/membership/joiner.h)
  std::vector<std::string> join;
  // It was told to join, though no address may be known yet (Node::meet()): it founds no cluster by
  // itself, and asks to be let in again if it was removed. Always so if `join` is not empty.
  bool may_join = false;
  // An earlier life of the same process knew that it was a member (NodeStatus::was_member): if this
  // one is none any more, it was removed while the process ran.
  bool was_member = false;
  // As whom this node asks to be let in; empty: as nobody. Turns.
  std::function<Login()> join_as = {};
  // Whether that user may join as a voter, or else as a read replica; empty: everybody may. It is
  // asked of the leader. Turns; `done` is called inside the call, in a later turn, or never.
  using MayJoin = std::move_only_function<void(bool)>;
  std::function<void(const Login&, bool voter, MayJoin done)> judge_join = {};
  unsigned join_attempts = 5;
  Duration join_interval = seconds(3);
  // How long one that founded a cluster alone may turn out to have its place in another.
  Duration sure_after = std::chrono::hours(24);
  // Of what this program makes of an entry, all that decides it taken together; never 0. A new node
  // of another one than the cluster's is not let in, but with `mixed_sql`, for upgrades.
  std::uint64_t fingerprint = 1;
  bool mixed_sql = false;
  bool voter = true;
  // A new voter founds a cluster together with all nodes that `join` names, if they do likewise and
  // are so many with itself (node/membership/founding.h). 0: it founds none with others. It ends with
  // Errc::timeout if no cluster has formed by then.
  struct Expect {
    std::size_t members = 0;
    Duration patience = seconds(120);
  } expect = {};
  // The name of a cluster that this node may found: 128 bits that nobody has drawn before. Never
  // nil.
  ClusterId new_cluster;
  // Members to go on with after the quorum was lost for good (raft/peers.json); see
  // docs/operations.md.
  std::optional<raft::Membership> recover_members = {};
  std::uint64_t seed = 0;  // differs per start

  raft::Options raft;  // `self` is filled in by the node
  storage::LogOptions log;
  sql::DatabaseOptions database;

  // A batch of entries ends at each index that this divides, so that all nodes know their
  // database's hash there (node/health/comparison.h). Where nodes have another number, they find fewer
  // indexes to compare at.
  std::uint64_t hash_mark = 512;

  // What is longer than this goes to other nodes in pieces (node/transport/freight.h). A node is taken for
  // silent where a piece needs longer than an election timeout.
  std::uint64_t piece_bytes = 64u << 10;

  // Bounds. What does not fit is refused with Errc::busy.
  std::uint64_t pending_bytes_max = 64u << 20;  // proposals not yet applied, but for the last
  std::uint64_t pending_reads_max = 65'536;
  // Read lanes that work at once; the rest takes the place of those that are busy with a long read.
  // 0: all of them at once.
  unsigned reads_at_once = 0;
  // So many of the read lanes, fewer than all, only ever take the place of one that is parked
  // (node/read/read_pool.h).
  unsigned spare_read_lanes = 0;
  std::uint64_t batch_bytes_max = 4u << 20;  // one log batch, one apply job
  std::uint64_t batch_entries_max = 1024;
  // A follower that nobody reads from applies what comes within so long of its last job together.
  Duration apply_gather = milliseconds(5);
  std::uint64_t cache_bytes_max = 16u << 20;  // entries kept in memory for lagging followers
  // A snapshot (durable point) after so many applied entries, or, with a checkpoint, when the
  // write-ahead file is this long (0: never for that reason). Behind it the log keeps this many
  // entries for slow followers; who needs older ones is sent an image.
  std::uint64_t durable_point_entries = 8192;
  std::uint64_t checkpoint_wal_bytes = 4u << 20;
  std::uint64_t log_keep_entries = 10'240;
  // More log than a quarter of the database, or than this many bytes, is kept for nobody: an image
  // costs less. For a node that takes an image, as much as that is long is held until it has caught
  // up.
  std::uint64_t held_log_bytes_min = 256u << 20;
  // A write-ahead file longer than this ends the long reads and the image transfers that hold it
  // back; at twice the length new writes are refused.
  std::uint64_t wal_bytes_max = 256u << 20;
  std::uint32_t image_piece_bytes = 256u << 10;
  // Everything in the data folder is read once in so long (node/health/scrubber.h); zero: never.
  Duration scrub_interval{};
  // How long a write waits for its entry to be applied before the answer is "may or may not".
  Duration apply_timeout = seconds(10);
};

// What a cluster that this node founds settles on.
ClusterSettings own_settings(const NodeOptions& options);

enum class ReadLevel { none, weak, linearizable, strong };

struct Answer {
  sql::CommandResult result;
  // Of the entry that did it, an earlier one where the command's key was known; {0} for reads that
  // are not in the log.
  LogIndex raft_index;
};
using AnswerFn = std::move_only_function<void(Result<Answer>)>;
using ClassifiedFn = std::move_only_function<void(std::string command, Result<bool> read_only)>;
using ForwardFn = std::move_only_function<void(Result<wire::ForwardReply>)>;
// Serves a forwarded request, whose answer is wanted as long as there is a demand: called on the
// node that received it; must call the function exactly once.
using ServeForwardFn = std::function<void(wire::Forward, std::shared_ptr<sql::Demand>,
                                          std::move_only_function<void(wire::ForwardReply)>)>;

struct PeerStatus {
  raft::Member member;
  std::string api_addr;  // "" until it is known
  bool reachable = false;
  std::string version = {};  // of its program; "" until it is known
};
// Which members answered just now, and after how long.
using Answered = std::map<NodeId, Duration>;

// Who asked this node to be a member; each life of an asker counts once. The kinds of them are
// counted while it leads.
struct JoinCounts {
  std::uint64_t asked = 0;  // all
  std::uint64_t known = 0;  // it was one already, under this address
  std::uint64_t moved = 0;  // it was one already, under another
};

// What came to this node and was not for it (node/transport/doorkeeper.h).
struct FramesTurnedAway {
  std::uint64_t malformed = 0;
  std::uint64_t misdirected = 0;
  std::uint64_t foreign = 0;
  std::uint64_t copies = 0;
  std::uint64_t former = 0;
  std::uint64_t disbelieved = 0;
};

struct ComparisonStatus {
  wire::HashPoint newest;  // what is applied, and the database's hash there
  wire::HashPoint mark;    // the newest index at which every node knows its own
  LogIndex compared;       // the newest index at which votes were counted; {0}: none yet
  // "equal": a majority agrees, with this node. "undecided": no majority agrees. "damaged": one
  // does, without this node. Empty: none yet.
  std::string result;
  std::uint64_t rounds = 0;  // that ended with "equal", in this life
};

struct ScrubStatus {
  std::uint64_t passes = 0;      // in this life
  std::uint64_t bytes_read = 0;  // of the pass that is under way; 0: none is
  std::uint64_t bytes = 0;       // that it is about to read
  std::uint64_t findings = 0;    // in this life
  std::string last_finding;      // empty: there was none
};

struct NodeStatus {
  NodeId self;
  std::string raft_addr;
  std::string api_addr;
  raft::Role role = raft::Role::follower;
  bool voter = false;
  Term term;
  std::optional<NodeId> leader;
  std::string leader_addr;      // Raft address, "" if unknown
  std::string leader_api_addr;  // "" if unknown
  LogIndex first_index, last_index, commit, applied, durable;
  Term last_term, applied_term, durable_term;  // of those entries; 0: the log has them no more
  LogIndex members_index;                      // of the entry that names `members`
  std::optional<Duration> applied_age;         // of the last entry that was applied in this life
  std::uint32_t pages = 0;                     // of the database
  std::uint64_t snapshots = 0;                 // made since it was opened
  std::uint64_t wal_bytes = 0;
  std::uint64_t temp_bytes = 0;       // of SQLite's temporary files
  std::uint64_t temp_bytes_most = 0;  // at one time, since the start
  bool disk_full = false;             // it takes no writes, and does not lead if it can help it
  bool ready =
      false;  // a leader is known and this node has applied what was committed when it started
  ClusterId cluster;        // nil: none
  bool holds_data = false;  // it belonged to a cluster when it was opened, or does now
  bool removed = false;     // a leader said, in this life, that it is no member any more
  bool was_member = false;  // it is known to have been one, in this life
  bool recovering = false;  // what recover_members asks for is not committed yet
  // Why it serves nothing; empty if it does.
  std::string out_of_service;
  // How it compares with the others (node/health/comparison.h).
  ComparisonStatus comparison;
  ScrubStatus scrub;
  // What it waits for, in one line; empty if for nothing.
  std::string waits_for;
  FramesTurnedAway turned_away;
  std::optional<ClusterSettings> settings;  // that the cluster has settled on
  std::string differs;                      // see Agreement::differs()
  std::optional<Duration> leader_contact_age;
  std::vector<PeerStatus> members;
  JoinCounts joins;
};

// How a node ends by itself.
struct End {
  enum class Kind : std::uint8_t {
    failed,   // it cannot go on: its storage failed, or it could not join or form a cluster
    reopen,   // to be destroyed and opened again at once: an image waits to become its database
    repair,   // likewise, but its database is damaged: node/health/repair.h comes first
    removed,  // it was removed from its cluster before it was opened, and was not told to join
  } kind = Kind::failed;
  Error error;
};

class Node {
 public:
  // Recovers from env.disk. Failures: what went wrong with which file, in one line; nothing was
  // damaged. Errc::corrupt: perhaps peers can help (node/health/repair.h).
  static Result<std::unique_ptr<Node>> open(env::Env env, NodeOptions options);
  ~Node();

  // `serve` answers requests that other nodes forward to this one; `ended` is called once, at most.
  // The owner then destroys the node, not inside the call.
  void start(ServeForwardFn serve, std::function<void(End)> ended);
  // A frame arrived from the network. What is not for this node is dropped and counted. True: a
  // node of its own cluster has sent it.
  bool receive(std::string_view frame);

  // Proposes a command (kind execute or request). not_leader, no_leader, busy, refused: certainly
  // not executed. unknown, timeout: may or may not take effect. Only the leader proposes; see
  // forward().
  void write(std::string command, AnswerFn done);
  // Reads at `level` with a command of kind `query`. none: any node, its applied state. weak: the
  // leader by its own belief. linearizable: any node, after a quorum round of the leader. strong:
  // the leader, through the log. Errors as for write(); a read that fails has no effect. `wait`
  // bounds how long linearizable waits for the round and for its index to be applied (timeout).
  void read(ReadLevel level, std::string command, Duration wait, AnswerFn done,
            ReadTerms terms = {});
  // Once the index is applied here; false: not in time.
  void when_applied(LogIndex index, Duration wait, std::move_only_function<void(bool)> done);
  // As Reader::is_read_only, on a read lane. `done` gets the command back, and
  // Errc::out_of_service if it is not known. `demand` may be null.
  void classify(std::string command, std::shared_ptr<sql::Demand> demand, ClassifiedFn done);
  // Does what takes long, and owns all that it touches, where nobody waits for it; then `done`.
  void aside(std::move_only_function<void()> work, std::move_only_function<void()> done);
  // Destroys what is long, before more is applied: so no results pile up that nobody will be told.
  void discard(sql::CommandResult result);
  // Sends a client's request to the leader, once. no_leader: not sent. not_leader: the other side
  // certainly did nothing (as is never retried here). unknown: the answer did not come in
  // `timeout`, or leadership moved meanwhile. The leader is told when there is no `demand` for the
  // answer any more (null: there always is).
  void forward(wire::Forward request, Duration timeout, ForwardFn done,
               std::shared_ptr<sql::Demand> demand = nullptr);
  // Leader only: adds, changes or (member empty) removes a member, whatever becomes of the
  // cluster. Since when it is one (raft::Member::since) is the leader's to say, and a new one is a
  // learner, who asks to be a voter once it is there. Done once the change is committed.
  // not_leader, invalid (no voter would be left, or the list of members would be too long), timeout
  // and unknown (it may be).
  void change_membership(NodeId id, std::optional<raft::Member> member,
                         std::move_only_function<void(Status)> done);
  // Leader only: removes a member; also a success if it is none, as far as is committed and proven
  // by a read round. refused: of those that would be left no majority answers (unless `force`).
  // Otherwise as above.
  void remove_member(const NodeId& id, bool force, std::move_only_function<void(Status)> done);
  // Leader only: whether foreign keys are enforced, from an entry on; done once it is committed.
  // refused: not now. Otherwise as change_membership().
  void enforce_foreign_keys(bool on, std::move_only_function<void(Status)> done);
  // Nobody asks for recover_members any more, and status().recovering was false.
  void recovery_finished();
  // Other members may be found at these Raft addresses.
  void meet(const std::vector<std::string>& addresses);

  // Leader only: hands leadership to `target`, or to the most up-to-date voter. invalid: no such
  // voter, or none at all. not_leader. busy: a transfer is under way. timeout: it did not come
  // about, and this node leads on. Success once the next leader is known, or for long none is.
  void transfer_leadership(std::optional<NodeId> target,
                           std::move_only_function<void(Status)> done);
  // A snapshot now: durable point, checkpoint, and a log that keeps `keep` entries behind it (or as
  // many as usual). False: nothing was new. no_space, busy. Without `done` it is the clock's, and
  // is counted only if `durable_point_entries` have come since the last that was.
  void snapshot(std::optional<std::uint64_t> keep,
                std::move_only_function<void(Result<bool>)> done);

  // The hash of this node's database at `index`, once that is applied; nothing: where it stands.
  // timeout: it is not applied in time. not_found: no batch ended there lately (the text says where
  // some did).
  void hash_at(std::optional<LogIndex> index, Duration wait,
               std::move_only_function<void(Result<wire::HashPoint>)> done);

  // Asks the other members whether they are there. Done once all have answered; for who was heard
  // lately it waits a second, for others a moment.
  void probe_members(std::move_only_function<void(const Answered&)> done);

  // Ends the reads that are under way and wait, so that the lanes' owner need not wait for them.
  // What they answer is worth nothing: the node's destruction comes next.
  void end_reads();

  [[nodiscard]] NodeStatus status() const;
  // When the applied state was last all that a leader called committed (node/read/lag.h).
  [[nodiscard]] std::optional<TimePoint> current_at() const;
  // For oracles: the core and, between lane jobs, the database.
  [[nodiscard]] const raft::Core& core() const;
  [[nodiscard]] LogIndex applied() const;
  // The newest index at which the database's hash is known; index 0: none.
  [[nodiscard]] wire::HashPoint newest_hash() const;

 private:
  struct State;
  explicit Node(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

}  // namespace lockstep::node
