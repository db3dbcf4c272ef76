// Archiver copies the committed log, and now and then a base, to an ArchiveTarget while this node
// leads. It keeps nothing on disk: entries wait in the Raft log, within that log's usual bound, and
// a new leader learns from the target where to continue. If the entries that it needs are gone, or
// the archive does not match its log, it starts a new history with a new base.
#pragma once

#include <functional>
#include <memory>

#include "base/rng.h"
#include "env/env.h"
#include "node/archive/apply_times.h"
#include "node/archive/target.h"
#include "node/common/ticker.h"
#include "node/consensus/consensus.h"
#include "node/snapshot/snapshotter.h"
#include "node/write/applier.h"
#include "sql/database.h"

namespace lockstep::node {

class ArchiveSession;

// The parts of the node that the archiver uses.
struct ArchiveContext {
  env::Env env;
  ArchiveTarget& target;
  Consensus& consensus;
  const Applier& applier;
  Snapshotter& snapshotter;
  sql::Database& database;
  Duration election_timeout;
  Rng rng;
  std::function<bool()> in_service;
  std::function<void(Error)> failed;  // The database cannot be read. This is final.
  ApplyTimes times = {};
};

class Archiver {
 public:
  explicit Archiver(ArchiveContext context);
  ~Archiver();
  Archiver(const Archiver&) = delete;
  Archiver& operator=(const Archiver&) = delete;

  // The entries up to `index` have just been applied.
  void applied(LogIndex index);

 private:
  void tick();
  [[nodiscard]] bool may_archive() const;
  void hold_recent_log();

  ArchiveContext context_;
  std::unique_ptr<ArchiveSession> session_;  // It is null unless this node leads.
  // Two samples of the applied index. The log is kept from the older one on.
  LogIndex older_;
  LogIndex newer_;
  TimePoint sampled_at_;
  Ticker ticker_;
};

}  // namespace lockstep::node
