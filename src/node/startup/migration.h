// Migration of a data directory of release 0.1.0 or earlier, whose log holds SQL statements
// (docs/internals/storage.md, "Directories of release 0.1.0").
//
// Statement entries after the manifest's index cannot be applied. The node may move the manifest
// past them, to the state in the old WAL, only if a replay confirms that state
// (sql/legacy/old_database.h) and the entries are known to be committed. Otherwise it needs a
// snapshot at the last of them or later (node/health/repair.h). Until then it writes nothing, so
// the previous release can still open the directory. The one manifest write is the commit point.
//
// A node then drops its log up to the manifest's index before it starts. So no running node has a
// statement entry to send or to commit, and a member that is behind gets a snapshot.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "base/log.h"
#include "env/disk.h"
#include "node/common/opened_storage.h"
#include "node/common/options.h"
#include "storage/log/log_replay.h"

namespace lockstep::node {

class Migration {
 public:
  // Only reads, before the first turn. `log` was read for `durable`. Errc::no_space: the disk is
  // too full to finish the migration.
  static Result<Migration> inspect(env::Disk& disk, const NodeOptions& options,
                                   const storage::DurableState& durable,
                                   const storage::Replayed& log);

  // The last statement entry after the manifest's index; 0 if there is none.
  [[nodiscard]] LogIndex last_statement() const { return last_statement_; }
  [[nodiscard]] bool is_only_voter() const;
  // Replays the statement entries, which takes as long as they took to apply. Only reads, before
  // the first turn. It is no failure if the state is not confirmed.
  Status confirm(env::Disk& disk);
  [[nodiscard]] bool is_confirmed() const { return state_.has_value(); }

  // A pre-vote request, which tells `to` this node's term and where its log ends, and binds
  // neither.
  [[nodiscard]] raft::Message announcement(const NodeId& to) const;
  void on_message(const raft::Message& message);

  // Whether the state is confirmed and the statement entries are committed.
  [[nodiscard]] bool can_finish() const;
  // Why not, and what the operator has to do.
  [[nodiscard]] std::string obstacle() const;
  [[nodiscard]] std::string advice() const;
  // Stores the state in the manifest. Precondition: can_finish(). Any lane, while nothing else uses
  // the disk.
  Result<storage::DurableState> finish(env::Disk& disk) const;

 private:
  Migration(NodeOptions options, storage::DurableState durable);
  [[nodiscard]] storage::LogOptions log_options() const;
  Status find_last_statement(env::Disk& disk);

  NodeOptions options_;
  storage::DurableState durable_;
  raft::Membership members_;
  raft::Position last_;  // Of the log.
  Term term_;
  LogIndex last_statement_;
  bool hashes_locally_ = false;
  std::optional<storage::DurableState> state_;  // Confirmed.
  std::string unconfirmed_why_;
  std::set<NodeId> holders_;  // Voters that hold the statement entries, and no later ones.
};

// Does what a node can do alone, before anything is opened. Precondition: `durable` has no page
// sum. Returns the manifest's new state. Errc::needs_migration: the node needs its peers
// (Repair::plan). Errc::refused: it has none and cannot migrate.
Result<storage::DurableState> migrate_alone(env::Disk& disk, const NodeOptions& options,
                                            const storage::DurableState& durable,
                                            const storage::Replayed& log);

// The last step: drops the log entries that the database holds, and keeps the later ones.
Status drop_old_entries(LogSink& log, Storage& storage);

}  // namespace lockstep::node
