// Differential: entries are applied to a database of the node's kind and to plain SQLite
// (plain_sqlite.h), one by one. Both must give the same answers, and end with the same rows.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "sim/judges/plain_sqlite.h"
#include "sim/judges/violation.h"
#include "sim/machine/disk/disk.h"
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

  // The next entry, from index 1 on; what the node's database answers. Failure: that one's, final.
  // Precondition: no file takes the database's place by it.
  Result<sql::Applied> apply(const raft::Entry& entry);
  // Failure: as above.
  Status compare_rows();
  [[nodiscard]] sql::DatabaseStatus status() const { return database_->status(); }
  // Until the next entry.
  [[nodiscard]] PlainSqlite& plain() { return *plain_; }

 private:
  Status follow(const wire::Command& command, const sql::Applied& applied);
  bool is_first_time(std::string_view key);
  Result<std::string> file();
  // Plain SQLite goes on from what the node's database has.
  Status take_all();
  Status take_counters();

  Violations& violations_;
  TimePoint now_;
  bool has_few_steps_;
  SimDisk disk_{Rng(1)};
  std::unique_ptr<sql::Database> database_;
  std::optional<PlainSqlite> plain_;
  // The newest key of each sender that numbers them; any other key is its own sender.
  std::map<std::string, std::string> keys_;
};

}  // namespace lockstep::sim
