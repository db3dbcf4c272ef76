// Archiver copies the committed log, and now and then a base, to an ArchiveTarget. It keeps nothing
// on disk: entries wait in the Raft log of every node, and a node learns from the target how far
// the archive is. An ArchiveSession does the work of a leader, and an ArchiveStandby that of any
// other node (docs/internals/replication.md#the-archive). Event-loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "base/rng.h"
#include "env/env.h"
#include "node/common/ticker.h"
#include "node/consensus/consensus.h"
#include "node/snapshot/snapshotter.h"
#include "node/write/applier.h"
#include "sql/database.h"

namespace lockstep::node {

class ArchiveSession;
class ArchiveStandby;
class ArchiveTarget;
class LogShipper;
struct ArchiveContext;

// The parts of the node that the archiver uses.
struct ArchiveParts {
  env::Env env;
  ArchiveTarget& target;
  Consensus& consensus;
  const Applier& applier;
  Snapshotter& snapshotter;
  sql::Database& database;
  Duration election_timeout;
  Rng rng;
  std::function<bool()> in_service;
  std::function<std::optional<TimePoint>()> current_at;  // See Node::current_at().
  std::function<void(Error)> failed;                     // The database cannot be read: final.
};

class Archiver {
 public:
  explicit Archiver(ArchiveParts parts);
  ~Archiver();
  Archiver(const Archiver&) = delete;
  Archiver& operator=(const Archiver&) = delete;

  // The entries up to `index` have just been applied.
  void applied(LogIndex index);

 private:
  struct Drain {
    TimePoint began;
    std::uint64_t failures;  // The count when it began.
    std::function<void()> done;
  };
  void tick();
  [[nodiscard]] bool may_lead() const;
  void choose_role();
  void watch_for_pause();
  void watch_for_empty_database();
  void advance_commit_floor();
  void publish();
  void begin_drain(std::function<void()> done);
  void continue_drain();
  // Runs after each tick, applied batch and job. It takes constant time.
  void check_invariants() const;

  const std::unique_ptr<ArchiveContext> context_;
  bool is_database_empty_ = true;  // This node has not seen it with data yet.
  ClusterId cluster_;
  std::unique_ptr<LogShipper> shipper_;
  // At most one of the two is set.
  std::unique_ptr<ArchiveSession> session_;
  std::unique_ptr<ArchiveStandby> standby_;
  LogIndex led_through_;  // The last entry that this node applied as its leader.

  // No entry that is still to be applied was committed before this.
  std::optional<TimePoint> commit_floor_;
  TimePoint in_contact_since_ = kNever;
  TimePoint ran_at_;        // The last tick or applied batch.
  TimePoint unsure_until_;  // After a pause, this node may have been deposed without knowing it.

  std::optional<Drain> drain_;
  Ticker ticker_;
  Ticker drain_ticker_;
};

}  // namespace lockstep::node
