// InvariantChecker builds a database of its own from the committed log, and runs the user's
// invariants on it after every commit. It therefore sees states that no client or node happened to
// read, and it never changes the run.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "raft/messages.h"
#include "sim/apptest/workload/database_copy.h"
#include "sim/apptest/workload/workload_file.h"

namespace lockstep::sim {

struct BrokenInvariant {
  std::string name;
  std::string text;  // The name, the log index and the first rows.
};

class InvariantChecker {
 public:
  explicit InvariantChecker(std::vector<SqlInvariant> invariants);

  // Begins with the database that has this main file, instead of an empty one, and checks it.
  std::optional<BrokenInvariant> start_from(std::string file);
  [[nodiscard]] bool has_invariants() const { return !invariants_.empty(); }
  // Takes the next committed entry, from index 1 on. An invariant is skipped in a state that lacks
  // one of its tables or columns, and broken if its query fails for another reason.
  std::optional<BrokenInvariant> apply(const raft::Entry& entry);
  // Errc::invalid names an invariant that was skipped after every commit so far, and why.
  [[nodiscard]] Status all_were_checked() const;
  // A printable sentence for each invariant that was skipped after the newest commit.
  [[nodiscard]] const std::vector<std::string>& skipped() const { return skipped_; }

 private:
  // `when` begins the text of a violation.
  std::optional<BrokenInvariant> check(const std::string& when);
  std::optional<BrokenInvariant> check_in(PlainSqlite& database, const std::string& when);

  std::vector<SqlInvariant> invariants_;
  std::vector<std::string> skipped_because_;  // Empty for an invariant that has been checked.
  std::vector<std::string> skipped_;
  DatabaseCopy copy_;
};

// Whether `text` begins like the BrokenInvariant::text of this invariant.
bool is_violation_of(const SqlInvariant& invariant, std::string_view text);

// Whether the entry changes a page of the database.
bool changes_database(const raft::Entry& entry);

// Errc::invalid: SQLite cannot parse the query.
Status check_syntax(const SqlInvariant& invariant);
// Runs the setup, the invariants and each statement once in plain SQLite. Errc::invalid: "line N: "
// and SQLite's message.
Status check_workload_sql(const WorkloadFile& workload);

}  // namespace lockstep::sim
