// Node::State: the parts of a node and how they are joined. Construction order is dependency order.
// state.cc: joining them, and what one tells the others; state_frames.cc: what comes from other
// nodes; state_status.cc: what the node says of itself.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "node/archive/archiver.h"
#include "node/common/compute_pool.h"
#include "node/common/opened_storage.h"
#include "node/consensus/consensus.h"
#include "node/consensus/handover.h"
#include "node/discovery/dns_discovery.h"
#include "node/discovery/key_discovery.h"
#include "node/health/comparison.h"
#include "node/health/log_lender.h"
#include "node/health/room.h"
#include "node/health/scrubber.h"
#include "node/health/vigil.h"
#include "node/membership/agreement.h"
#include "node/membership/claims.h"
#include "node/membership/directory.h"
#include "node/membership/founding.h"
#include "node/membership/joiner.h"
#include "node/membership/membership.h"
#include "node/node.h"
#include "node/preference/preference.h"
#include "node/read/lag.h"
#include "node/read/read_pool.h"
#include "node/read/reader.h"
#include "node/read/readiness.h"
#include "node/read/stall.h"
#include "node/snapshot/image_fetcher.h"
#include "node/snapshot/image_sender.h"
#include "node/snapshot/installer.h"
#include "node/snapshot/snapshotter.h"
#include "node/snapshot/staging_cleaner.h"
#include "node/stream/step_link.h"
#include "node/stream/step_server.h"
#include "node/stream/streams.h"
#include "node/transport/doorkeeper.h"
#include "node/write/applier.h"
#include "node/write/forwarder.h"
#include "node/write/proposer.h"
#include "sql/statistics/statistics.h"

namespace lockstep::node {

struct Node::State {
  State(env::Env env, NodeOptions options, Storage storage);
  void start(ServeForwardFn serve, std::function<void(End)> ended);

  // --- state.cc: what the parts tell each other
  Consensus::Listener consensus_listener();
  Applier::Listener applier_listener();
  std::function<void(Error)> on_failure();
  void accepted(const raft::Accepted& accepted);
  void refused(const raft::Refused& refused);
  void status_changed();
  void space_changed(bool& full, bool space);
  void admit_writes();
  [[nodiscard]] std::optional<Duration> oldest_wal_reader() const;
  void drain_changed(bool is_active);
  void contradict();
  void condemn(std::string why);
  [[nodiscard]] std::string obstacle_to_reuse() const;
  void close_for_reuse(const ReusePermit& permit);
  void stop_applying(std::string why);
  Scrubber::Listener scrubber_listener();
  // The others can go on without it, and one of them can mend its database.
  [[nodiscard]] bool can_be_spared() const;
  void claimed();
  void change_self(raft::Member member);
  void fail(Error error);
  void end(End end);

  // --- state_frames.cc
  struct FrameVisitor;
  // See Node::receive().
  bool receive(Result<wire::Frame> decoded);
  void heed(wire::Frame& frame, bool same);
  void heed_namesake(wire::Frame& frame);
  void receive_long(wire::Track track, FreightReceiver::Portion portion,
                    std::function<void()> unpacked);

  // --- state_status.cc
  [[nodiscard]] NodeStatus status() const;
  [[nodiscard]] std::vector<PeerStatus> members() const;
  [[nodiscard]] std::string waits_for() const;
  [[nodiscard]] bool is_ready() const;
  // Whether this node could take over as a preferred leader, unless it is stopping.
  [[nodiscard]] Preference::Health health() const;
  [[nodiscard]] bool is_in_touch() const;
  // A linearizable read here would wait much longer than at the leader.
  [[nodiscard]] bool is_lagging() const;
  // This node leads or has recently heard from the leader, and keeps up with the log.
  [[nodiscard]] bool serves_session_reads() const;
  // The leader's applied index if this node is a stalled follower (node/read/stall.h).
  [[nodiscard]] std::optional<LogIndex> stalled_behind() const;
  // This node serves nothing; the error to answer with.
  [[nodiscard]] std::optional<Error> out_of_service() const;
  // Nor has it a place in consensus, and what it holds is nobody's.
  [[nodiscard]] bool is_cast_out() const { return contradicted || claims.by().has_value(); }
  [[nodiscard]] ComparisonStatus comparison_status() const;
  void hash_at(std::optional<LogIndex> index, Duration wait,
               std::move_only_function<void(Result<wire::HashPoint>)> done);

  env::Env env;
  const NodeOptions options;
  const Rng rng;
  const bool is_new;  // belonged to no cluster at start
  std::unique_ptr<storage::VoteFile> vote;
  std::unique_ptr<storage::RaftLog> log;
  std::unique_ptr<sql::Database> database;
  sql::StatementStatistics statistics{env.clock, env.log, options.statement_statistics,
                                      options.slow_statement};

  Consensus consensus;
  Proposer proposer;
  Comparison comparison;
  Applier applier;
  ReadPool read_pool;
  ComputePool compute_pool{env.lanes};
  Snapshotter snapshotter;
  ImageSender images;
  ImageFetcher fetcher;
  LogLender lender{consensus};
  Installer installer;
  StagingCleaner staging_cleaner;
  ReadGate reads;
  Forwarder forwarder;
  StepServer step_server;
  StepLink step_link{consensus, forwarder, compute_pool, step_server};
  Streams streams;
  Readiness readiness;
  MembershipDesk membership;
  Joiner joiner;
  Claims claims;
  Founding founding;
  Handover handover;
  Directory directory;
  Room room;
  Agreement agreement;
  Preference preference;
  Doorkeeper doorkeeper;
  Vigil vigil;
  Scrubber scrubber;
  Lag lag = {};
  // Since the node opened, a leader has sent its commit index or offered a snapshot that is needed.
  bool can_tell_lag = false;
  Stall stall = {};
  std::optional<DnsDiscovery> dns_discovery;
  std::optional<KeyDiscovery> key_discovery;
  std::optional<Archiver> archiver;

  std::optional<TimePoint> applied_at;  // the last entry, if that was in this life
  ServeForwardFn serve;
  std::function<void(End)> ended;
  bool failed = false;         // end() was called
  bool log_full = false;       // the disk has no room for the log
  bool database_full = false;  // or for the database
  bool was_leader = false;
  std::string condemned_why;         // its database differs from a majority's; empty: not so
  std::string stuck_why;             // its database cannot apply the next entry; empty: not so
  bool contradicted = false;         // by a leader of its own cluster
  bool changes_itself = false;       // its own entry of the membership, as leader
  std::optional<ElectionHold> hold;  // it takes no part any more
  Lifeline life;
};

}  // namespace lockstep::node
