// Repair: what a node does whose storage is damaged and cannot be opened, before it is a node
// again. A damaged batch of the log is fetched from whoever has its entries, and put back byte for
// byte; a damaged database, or a log that nobody can complete any more, is replaced by an image of
// a peer's. Meanwhile the node takes no part in consensus: to the others it is down. What it had
// promised stays promised: nothing of the log is dropped that an image does not hold
// (protocol-aware recovery, Alagappan et al., FAST'18).
//
// What cannot be repaired from peers is not: a vote file with both copies damaged, a log whose
// damaged entries no peer holds. The node then stays down, and says so.
//
// A member whose directory of release 0.1.0 cannot be migrated without its peers waits here too
// (node/startup/migration.h), until a majority reports the same log or a peer sends a snapshot.
//
// A snapshot that does not fit beside the database overwrites it here, even if that database is
// only stale (node/snapshot/space_gate.h).
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "env/env.h"
#include "node/common/name_poller.h"
#include "node/common/options.h"
#include "node/common/overdue.h"
#include "node/common/ticker.h"
#include "node/common/types.h"
#include "node/snapshot/image_fetcher.h"
#include "node/startup/migration.h"
#include "node/transport/freight.h"
#include "storage/log/raft_log.h"

namespace lockstep::node {

class Repair {
 public:
  // Everything mended: open the node again. Or a final failure of the disk.
  using DoneFn = std::function<void(Status)>;

  // After Node::open() failed with Errc::corrupt or Errc::needs_migration, or a running node ended
  // with End::Kind::repair (`damaged_database`: true for the latter). Looks at the disk,
  // synchronously, before any turn. Fails with `original` if there is nobody to ask or nothing that
  // peers could mend.
  static Result<std::unique_ptr<Repair>> plan(env::Env env, const NodeOptions& options,
                                              bool damaged_database, Error original);
  // Like plan(), after a node has ended with End::Kind::reuse. Errc::refused: the database must be
  // kept after all, and the node can be opened again.
  static Result<std::unique_ptr<Repair>> plan_reuse(env::Env env, const NodeOptions& options,
                                                    const ReusePermit& permit);
  ~Repair();

  // Turns from here on. `done` is called once, not inside the call; the owner then destroys this.
  // Nobody is asked before `pause` is over (node/health/repair_pace.h).
  void start(DoneFn done, Duration pause = {});
  // A frame arrived from the network. True: another member has sent it.
  bool receive(std::string_view frame);
  // Members may be found at these Raft addresses, too: what the storage says of them may be of
  // before they moved.
  void meet(const std::vector<std::string>& addresses);
  // Says what the repair needs from which nodes. It is empty during a migration.
  [[nodiscard]] std::string waits_for() const;
  // Nothing is damaged: this replaces a stale database, or resumes overwriting one.
  [[nodiscard]] bool is_only_stale() const { return is_only_stale_; }
  [[nodiscard]] bool has_installed_snapshot() const { return has_installed_snapshot_; }

 private:
  struct Peer {
    NodeId id;
    std::string address;
    std::optional<TimePoint> heard_at = {};
    std::optional<TimePoint> chunk_at = {};  // When it last sent a chunk of a snapshot.
  };
  Repair(env::Env env, const NodeOptions& options);

  Status plan_migration(const NodeOptions& options);
  void migrate();
  void on_migration_frame(const wire::Frame& frame);
  [[nodiscard]] std::string obstacle_to_reuse() const;
  void reuse_database(const ReusePermit& permit);
  void reuse_failed(Error error);
  void look();
  void go_on();
  void look_for_the_moved();
  void ask_for_entries();
  void on_entries(wire::LogReply reply);
  void unpack(FreightReceiver::Portion portion, std::function<void()> unpacked);
  bool note_sender(const wire::Frame& frame);
  void fetch_image();
  void image_fetched(Result<ImageFetcher::Fetched> fetched);
  void finish(Status status);
  void post(const NodeId& to, wire::FrameBody body);
  void send(const std::string& address, const NodeId& to, wire::FrameBody body);
  const Peer& next_peer(std::size_t& turn);

  env::Env env_;
  const NodeId self_;
  const std::string raft_addr_;
  const std::uint32_t run_;
  ClusterId cluster_;                          // nil: one without a name
  raft::Position since_;                       // see raft::Member
  const wire::ClusterVersion newest_version_;  // whose frames it reads
  const bool peers_are_given_;                 // by a recovery
  std::vector<Peer> peers_;                    // bounded
  std::vector<std::string> meeting_places_;    // bounded
  std::optional<NamePoller> name_poller_;
  ImageFetcher fetcher_;
  Freight freight_;        // of a long batch
  TimePoint fed_until_{};  // by its pieces: nobody is asked meanwhile
  DoneFn done_;
  std::optional<Migration> migration_;
  unsigned announcements_ = 0;
  bool database_damaged_ = false;
  bool is_recovering_ = false;  // A forced recovery is requested or unfinished.
  bool is_only_stale_ = false;
  bool has_installed_snapshot_ = false;
  std::optional<ReusePermit> permit_;  // From the node that has ended, until it is used.
  std::optional<storage::LogDamage> damage_;
  storage::Covered durable_;      // by the database, as far as its manifest can be read
  LogIndex least_;                // an image must stand here or later
  std::size_t entries_turn_ = 0;  // which peer is asked next
  std::size_t snapshot_turn_ = 0;
  std::size_t without_ = 0;  // peers in a row that do not have the entries
  std::uint64_t last_id_ = 0;
  std::set<std::uint64_t> asked_;  // ids of the newest asks that are not answered, for this damage
  bool working_ = false;           // a job on a lane is under way
  bool finished_ = false;
  Ticker ticker_;
  Overdue overdue_;
  Lifeline life_;
};

}  // namespace lockstep::node
