// Differential: a replica applies the page entries of the log, and plain SQLite (plain_sqlite.h)
// executes the requests that they stand for. The leader's results must be those of plain SQLite,
// and both databases must end with the same rows.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>

#include "sim/machine/disk/disk.h"
#include "sim/oracles/entry_lineage.h"
#include "sim/oracles/key_oracle.h"
#include "sim/oracles/plain_sqlite.h"
#include "sim/oracles/violation.h"
#include "sim/oracles/write_oracle.h"
#include "sql/database.h"

namespace lockstep::sim {

// Both texts, from a little before the first byte that differs.
std::string difference(const std::string& said, const std::string& right);

// Nobody sees a part of what it does.
bool is_all_or_nothing(const wire::Command& command);
// No database of this world comes near it.
bool is_plenty(const wire::Room& room);

class Differential {
 public:
  // Differences are reported to `violations`, which outlives it, as found at `now`.
  Differential(Violations& violations, TimePoint now, const sql::DatabaseOptions& options);

  // A wrong result may be due to a much earlier request. With the log at hand, a violation names
  // the first entry after which the tables differ. Both arguments outlive it.
  void locate_with(EntryAt log, const WriteOracle& writes) {
    log_ = std::move(log);
    writes_ = &writes;
  }

  // Each commit of a stream may then have stored an idempotency key.
  void expect_keys_on_streams() { has_keys_on_streams_ = true; }

  // The next entry, from index 1 on, with the requests that it commits. A failure is the
  // replica's, and final.
  Status apply(const raft::Entry& entry, std::span<const ExecutedWrite> writes);
  // Failure: as above.
  Status compare_rows();
  [[nodiscard]] sql::DatabaseStatus status() const { return database_->status(); }
  // The main file of the replica, after a checkpoint.
  Result<std::string> file();
  // Until the next entry.
  [[nodiscard]] PlainSqlite& plain() { return *plain_; }

 private:
  // What plain SQLite has to copy from the replica, after a request that it cannot reproduce.
  enum class Unknown : std::uint8_t { nothing, counters, all };
  Unknown follow(const wire::Command& command, const ExecutedWrite& write, LogIndex index);
  void note_omitted_commits(const raft::Entry& entry, std::size_t position);
  void follow_stream(const ExecutedWrite& write, LogIndex index);
  void judge_seed(const wire::Command& command, LogIndex index);
  bool is_executed(const wire::Command& command, const sql::CommandResult& result);
  // How the tables differ, or "".
  Result<std::string> table_difference();
  // A sentence on the first entry before `end` after which they do, with a newline; or "".
  [[nodiscard]] std::string first_divergence(LogIndex end) const;
  // Plain SQLite goes on from what the node's database has.
  Status take_all();
  Status take_counters();

  Violations& violations_;
  TimePoint now_;
  const sql::DatabaseOptions options_;
  EntryAt log_;
  const WriteOracle* writes_ = nullptr;
  bool has_few_steps_;
  bool has_keys_on_streams_ = false;
  SimDisk disk_{Rng(1)};
  std::unique_ptr<sql::Database> database_;
  std::optional<PlainSqlite> plain_;
  KeyOracle keys_;
  std::set<std::uint64_t> seed_halves_;
};

}  // namespace lockstep::sim
