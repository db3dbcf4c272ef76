// Results, callbacks and status structures that Node and its components share.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/result.h"
#include "env/env.h"
#include "node/common/leader_changes.h"
#include "node/common/preference_pause.h"
#include "node/common/read_terms.h"
#include "node/common/settings.h"
#include "raft/core.h"
#include "sql/database.h"
#include "sql/generated_key.h"
#include "wire/frames.h"

namespace lockstep::node {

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

// What the timeout of a forwarded request limits.
enum class ForwardLimit : std::uint8_t {
  total,    // The whole wait for the response.
  silence,  // The time since the leader last reported that it is still serving the request.
};

// A request waits for a new leader until none has been known for this long.
inline constexpr Duration kLeaderWait = seconds(5);

// See Node::attempt().
struct AttemptTerms {
  Duration timeout{};
  ForwardLimit limit = ForwardLimit::silence;
  // If not, it counts as having had no effect as soon as the leader changes.
  bool may_commit = true;
  std::shared_ptr<sql::Demand> demand = nullptr;
};
// An attempt has taken effect, but its reply was lost.
struct Committed {
  LogIndex index;
  std::optional<std::string> result;  // wire::Receipt::result.
};
using AttemptOutcome = Result<std::variant<wire::ForwardReply, Committed>>;
using AttemptFn = std::move_only_function<void(AttemptOutcome)>;

// A write that the leader is executing or that waits for the executor, or a slow read.
struct RequestStatus {
  static constexpr std::size_t kSqlBytesMax = 1024;
  std::uint64_t id = 0;
  bool is_running = false;
  Duration age{};   // Since it arrived.
  std::string sql;  // The beginning of its first statement.
};

// Is told of each write that a proposed entry commits, in the order of execution. The entry may
// never be committed. The command is stamped. Its new rowids are above those in `reserved`.
using WriteObserver =
    std::function<void(raft::Position entry, std::string_view command,
                       const sql::CommandResult& result, const sql::GeneratedKeys& reserved)>;

struct PeerStatus {
  raft::Member member;
  std::string api_addr;  // "" until it is known
  bool reachable = false;
  std::string version = {};  // of its program; "" until it is known
  // About how much the member can still write to its disk. Absent if it has not said so lately.
  std::optional<std::uint64_t> disk_free_bytes = {};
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

// See node/preference/preference.h.
struct PreferenceStatus {
  // Why the first preferred leader does not lead. Empty if it does, or if there is none.
  std::string reason;
  Duration pause_left{};
  PreferencePause pause = {};
};

// See node/health/disk_alarm.h. A warning is empty while all is well.
struct DiskStatus {
  std::string full_warning;        // The disk quota refuses ordinary writes.
  std::string capacity_warning;    // The disk is smaller than `needed_bytes`.
  std::uint64_t needed_bytes = 0;  // The size of disk on which a restore fits. 0: unknown.
};

// See node/snapshot/space_gate.h. It is empty unless a snapshot waits for disk space.
struct SnapshotShortage {
  std::string warning;
  std::uint64_t disk_bytes = 0;  // The size of disk with which the transfer would begin.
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
  wire::VersionRange versions;              // that this node supports
  std::string differs;                      // see Agreement::differs()
  std::optional<Duration> leader_contact_age;
  std::vector<PeerStatus> members;
  JoinCounts joins;
  LeaderChanges leader_changes;
  PreferenceStatus preference;
  DiskStatus disk;
  SnapshotShortage snapshot_shortage;
  std::string identity_warning;  // Two running processes have the same node ID.

  [[nodiscard]] bool lacks_space() const { return disk_full || !disk.full_warning.empty(); }
};

// The permission to overwrite the database file with a snapshot (node/snapshot/space_gate.h).
struct ReusePermit {
  NodeId source;
  LogIndex confirmed;     // Enough other members have a snapshot at this index or later.
  LogIndex manifest_max;  // The permit is void if this node's manifest has passed this index.
};

// How a node ends by itself.
struct End {
  enum class Kind : std::uint8_t {
    failed,   // it cannot go on: its storage failed, or it could not join or form a cluster
    reopen,   // to be destroyed and opened again at once: an image waits to become its database
    repair,   // likewise, but its database is damaged: node/health/repair.h comes first
    removed,  // it was removed from its cluster before it was opened, and was not told to join
    reuse,    // Its database is intact but stale, and a snapshot fits only in its place.
  } kind = Kind::failed;
  Error error;
  ReusePermit permit = {};  // For Kind::reuse.
};

}  // namespace lockstep::node
