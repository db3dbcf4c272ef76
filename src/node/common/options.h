// NodeOptions: the configuration of a node, fixed from Node::open() until it is destroyed.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "env/discovery.h"
#include "env/env.h"
#include "node/common/leader_changes.h"
#include "node/common/preference_pause.h"
#include "node/common/settings.h"
#include "node/common/stream_options.h"
#include "node/common/types.h"
#include "raft/core.h"
#include "sql/database.h"
#include "storage/log/raft_log.h"
#include "wire/frames.h"

namespace lockstep::node {

class ArchiveTarget;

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
  // At most one of these replaces `join`, and then `may_join` is true. It outlives the node.
  env::NameService* names = nullptr;
  env::LeaderKey* leader_key = nullptr;
  [[nodiscard]] bool discovers() const { return names != nullptr || leader_key != nullptr; }
  // An earlier life of the same process knew that it was a member (NodeStatus::was_member): if this
  // one is none any more, it was removed while the process ran.
  bool was_member = false;
  // NodeStatus::leader_changes of the previous incarnation in this process.
  LeaderChanges leader_changes = {};
  // PreferenceStatus::pause of that incarnation. No other member may have heard of it yet.
  PreferencePause preference_pause = {};
  // As whom this node asks to be let in; empty: as nobody. Turns.
  std::function<Login()> join_as = {};
  // Whether that user may join as a voter, or else as a read replica; empty: everybody may. It is
  // asked of the leader. Turns; `done` is called inside the call, in a later turn, or never.
  using MayJoin = std::move_only_function<void(bool)>;
  std::function<void(const Login&, bool voter, MayJoin done)> judge_join = {};
  unsigned join_attempts = 5;
  Duration join_interval = seconds(3);
  // A restarted member asks the nodes of `join` for their cluster for as long as a new node tries
  // to join, but at most for this long. Only the simulator sets it, whose new nodes try for
  // minutes.
  Duration unknown_peer_search_max = Duration::max();
  // How long one that founded a cluster alone may turn out to have its place in another.
  Duration sure_after = std::chrono::hours(24);
  // The cluster versions that this node supports. Only the simulator sets another range.
  wire::VersionRange versions = wire::kReleaseVersions;
  bool voter = true;
  // A new voter founds a cluster together with all nodes that `join` names, if they do likewise and
  // are so many with itself (node/membership/founding.h). 0: it founds none with others. It ends
  // with Errc::timeout if no cluster has formed by then.
  struct Expect {
    std::size_t members = 0;
    Duration patience = seconds(120);
  } expect = {};
  // The name of a cluster that this node may found: 128 bits that nobody has drawn before. Never
  // nil.
  ClusterId new_cluster;
  // Members to go on with after the quorum was lost for good (raft/peers.json); see
  // docs/operations/backup.md.
  std::optional<raft::Membership> recover_members = {};
  std::uint64_t seed = 0;  // differs per start
  // Returns 64 bits from a cryptographic source, for random() and randomblob(). Without it, as in
  // the simulator, they follow from `seed`.
  std::function<std::uint64_t()> secure_random = {};

  raft::Options raft;  // `self` is filled in by the node
  storage::LogOptions log;
  sql::DatabaseOptions database;

  // A batch of entries ends at each index that this divides, so that all nodes know their
  // database's hash there (node/health/comparison.h). Where nodes have another number, they find
  // fewer indexes to compare at.
  std::uint64_t hash_mark = 512;

  // What is longer than this goes to other nodes in pieces (node/transport/freight.h). A node is
  // taken for silent where a piece needs longer than an election timeout.
  std::uint64_t piece_bytes = 64u << 10;

  // Bounds. What does not fit is refused with Errc::busy.
  std::uint64_t pending_bytes_max = 64u << 20;  // proposals not yet applied, but for the last
  std::uint64_t pending_reads_max = 65'536;
  std::uint64_t batch_bytes_max = 4u << 20;  // one batch of writes, one apply job
  std::uint64_t batch_entries_max = 1024;
  // A follower that nobody reads from applies what comes within so long of its last job together.
  Duration apply_gather = milliseconds(5);
  std::uint64_t cache_bytes_max = 4u << 20;  // entries kept in memory for lagging followers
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
  // A write that runs for longer is rolled back; zero: never.
  Duration write_timeout = std::chrono::minutes(10);
  bool statement_statistics = true;
  // With those, a statement that runs or holds the writer for this long is logged; zero: none is.
  Duration slow_statement{};
  // The log holds pages, so the simulator's oracles learn here which writes an entry stands for.
  WriteObserver write_observer = {};
  StreamOptions streams = {};
  // Where a leader archives its log (node/archive/archiver.h). It outlives the node. May be null.
  ArchiveTarget* archive = nullptr;
  // Until this has ended, the node is not ready. As the leader it accepts only the load that has it
  // as its client, archives nothing, and keeps its followers from becoming ready. May be null.
  std::shared_ptr<sql::Demand> restore = {};
};

// What a cluster that this node founds alone settles on.
ClusterSettings own_settings(const NodeOptions& options);

}  // namespace lockstep::node
