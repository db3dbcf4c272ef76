// Takes back the row changes of one commit, and keeps all later writes. It compares copies of the
// database before and after the commit, tries the reversal on a copy of the present database, and
// writes the SQL script that checks every row again and reverts it in one transaction.
//
// - An updated row is reverted if every cell that the commit changed still has the value that it
//   left. The row's other columns stay as they are.
// - A commit that emptied and refilled a table looks like an update of most rows in several
// columns.
//   Such a row stays if a later row refers to it, unless the selection names the kind `updated`.
// - An inserted row is deleted if it is unchanged and no row refers to it.
// - A deleted row returns if its keys are free and its parents exist.
// - No trigger or foreign key action fires, and SQLite's and Lockstep's own tables are left alone.
// - A full-text index with external content is rebuilt. A virtual table that triggers write is
//   reverted together with their table.
//
// Rows are matched by their primary key, or by their rowid if there is none. Memory grows only by
// 8 bytes for each row that a constraint blocks.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "restore/rows/difference.h"

namespace lockstep::restore {

// What a commit did to a row.
enum class ChangeKind : std::uint8_t { inserted, updated, deleted };
const char* to_string(ChangeKind kind);

// A change is selected if it passes all three. An empty member passes everything.
struct ChangeSelection {
  std::vector<std::string> tables = {};
  std::vector<std::string> columns = {};  // COLUMN or TABLE.COLUMN. Only updates pass.
  std::set<ChangeKind> kinds = {};
};

struct SkippedRow {
  std::string table;
  std::string key;  // Such as `"id"=7`.
  ChangeKind kind = ChangeKind::updated;
  const char* reason = "";
  std::size_t number = 0;  // Within its table. It is the same in all plans for one selection.
};

struct CommitReversal {
  // Paths of scratch files. `present` is written, but keeps its content. Its schema version must be
  // that of the cluster.
  std::string before;
  std::string after;
  std::string present;
  ChangeSelection selection = {};
  bool may_skip_rows = false;
  // The tables, in lower case, that were altered or replaced at any time since `before`.
  std::set<std::string> redefined = {};
  LocalFiles::Progress progress = {};
  std::function<Status(const SkippedRow&)> on_skipped = {};
};

// The rows that the commit inserted into a table, deleted from it, or updated in one of its
// columns.
struct CommitChange {
  std::string table;
  ChangeKind kind = ChangeKind::updated;
  std::string column = {};  // In lower case and in quotes.
  std::uint64_t rows = 0;
  bool is_selected = false;
  std::uint64_t conflicts = 0;  // The rows in which a later write has changed this column again.
};

struct ReversalPlan {
  std::vector<CommitChange> changes;
  Difference difference;  // What the reversal does to `present`.
  std::uint64_t skipped = 0;
  std::set<std::string> incomplete_tables;  // Some of their rows are skipped.
  std::set<std::string>
      refilled_tables;  // Those among them that may have been emptied and refilled.
  // A table, and another that its triggers may write. The reversal is complete for at most one.
  std::vector<std::pair<std::string, std::string>> split_triggers;
  // Without `may_skip_rows`: a selection that leaves out the columns in conflict, and skips no row.
  struct Alternative {
    ChangeSelection selection;
    std::vector<CommitChange> changes;
  };
  std::optional<Alternative> alternative;
  std::uint64_t already_back = 0;  // Rows in which a later write has taken the change back.
  std::vector<std::string> notes;
  // False if there is no row to revert, or if rows must be skipped without `may_skip_rows`.
  bool has_script = false;
};

// `put`, if set, gets the script in pieces. If a later write makes it skip a row without
// `may_skip_rows`, or would make it violate a constraint, the script fails as a whole
// (restore_script.h). Errc::refused: the commit cannot be reversed, and the text says what to do.
Result<ReversalPlan> plan_commit_reversal(const CommitReversal& request,
                                          const std::function<Status(std::string_view)>& put);

}  // namespace lockstep::restore
