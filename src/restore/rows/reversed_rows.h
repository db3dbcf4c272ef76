// ReversedRows: the rows that one commit changed in one table, and the SQL that takes these changes
// back (commit_reversal.h). The rows are in a TEMP table, with their keys, their values before and
// after the commit, and a verdict. The same SQL runs on a copy for the preview, and in the cluster.
//
// It writes the schema "main". Triggers and foreign key actions must be off.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "restore/rows/commit_reversal.h"
#include "restore/rows/restore_script.h"

namespace lockstep::restore {

// A table in the three databases. Its definition is the same in all.
struct CommitTable {
  const TableShape* before = nullptr;
  const TableShape* after = nullptr;
  const TableShape* present = nullptr;
  // The changes to take back.
  bool has_inserts = false;
  bool has_deletes = false;
  ColumnNames updated = {};
  bool updates_most_rows = false;  // Of those that it had both before and after the commit.
};

// A condition that two SQL expressions have the same type and value. It needs no function of ours.
std::string identical(const std::string& a, const std::string& b);

class ReversedRows {
 public:
  // What happens to a row. All from `changed` on are reasons to skip it.
  enum class Verdict : std::uint8_t {
    revert,
    already_back,
    changed,
    gone,
    key_taken,
    constraint,
    referenced,
    no_parent,
    mirror_skipped,
    refilled,
  };
  using Statements = std::vector<std::string>;

  // `number` makes the names of its TEMP tables unique.
  ReversedRows(CommitTable table, std::size_t number);

  [[nodiscard]] const CommitTable& changes() const { return table_; }
  [[nodiscard]] const TableShape& table() const { return *table_.present; }

  // These return SQL, in the order in which it runs.
  [[nodiscard]] Statements create() const;
  // Copies the changes from the databases before and after the commit.
  [[nodiscard]] Statements collect() const;
  // Gives each row the verdict that its present values call for.
  [[nodiscard]] std::string judge() const;
  // Reverts the rows with that verdict. `on_conflict` is ABORT or IGNORE.
  [[nodiscard]] Statements apply(const char* on_conflict) const;

  // The rest of the queries select the IDs of rows. This one takes a condition on the row `u`.
  [[nodiscard]] std::string rows_where(const std::string& condition) const;
  [[nodiscard]] std::string rows_from(Verdict first) const;
  // After apply(): the rows of one kind that a constraint has kept from being reverted. `moved` are
  // updated rows that are deleted and inserted again, because an UPDATE cannot swap unique values.
  enum class Step : std::uint8_t { remove, update, move, insert };
  [[nodiscard]] std::string failed(Step step) const;
  // After apply(): the reverted rows that lack their parent. `parent_rows` may be null.
  [[nodiscard]] std::string orphans(const ForeignKey& key, const TableShape& parent,
                                    const ReversedRows* parent_rows) const;

  // Finds the rows that were removed, or whose key was reverted, under a row that refers to them.
  struct ReferenceCheck {
    Statements prepare;  // They run before apply().
    std::string query;
  };
  [[nodiscard]] bool may_affect_references(const ForeignKey& key) const;
  [[nodiscard]] ReferenceCheck references(const TableShape& child, const ForeignKey& key,
                                          std::size_t number) const;

  // For a virtual table that triggers keep equal to another table. The first selects the rows whose
  // rowid `other` lacks, and the second those to revert whose counterpart in `other` is skipped.
  [[nodiscard]] std::string without_counterpart(const ReversedRows& other) const;
  [[nodiscard]] std::string with_skipped_counterpart(const ReversedRows& other) const;

  // Before apply(): each row whose update is to be reverted, once for each row that refers to it.
  // References that `earlier` has too are left out, unless it is null.
  [[nodiscard]] std::string referred_updates(const TableShape& child, const ForeignKey& key,
                                             const TableShape* earlier) const;
  // The skipped rows in which a later write has changed the updated `column`.
  [[nodiscard]] std::string conflicts_in(const std::string& column) const;

  // These work on the copy.
  Status set_verdict(LocalFiles& files, const std::vector<std::int64_t>& ids,
                     Verdict verdict) const;
  Status set_moved(LocalFiles& files, const std::vector<std::int64_t>& ids) const;
  // Adds the rows to revert, the skipped ones and those that are back already to `plan`. Returns
  // whether there is a row to revert.
  Result<bool> report(LocalFiles& files, const CommitReversal& request, ReversalPlan& plan) const;
  // Writes the statements that fill the TEMP table with the rows to revert.
  Status write(LocalFiles& files, RestoreScript& script) const;

 private:
  [[nodiscard]] ColumnNames identity() const;
  [[nodiscard]] std::string rowid() const;
  [[nodiscard]] std::string cell(const char* state, const std::string& column) const;
  [[nodiscard]] std::string cells(const char* state, const ColumnNames& columns) const;
  [[nodiscard]] std::string is_untouched(const std::string& column) const;
  [[nodiscard]] std::string touches(const ColumnNames& columns) const;
  [[nodiscard]] std::string has_values(const char* state, bool only_updated) const;
  [[nodiscard]] std::string reverted_value(const std::string& column) const;
  [[nodiscard]] std::string match() const;
  [[nodiscard]] std::string joined(Step step) const;
  [[nodiscard]] std::string verdict() const;
  [[nodiscard]] std::string remove(Step step) const;
  void add_inserts(const char* on_conflict, Statements& statements) const;
  Status update_rows(LocalFiles& files, const std::vector<std::int64_t>& ids,
                     const std::string& assignment) const;

  CommitTable table_;
  ColumnNames columns_;  // Those whose values are stored.
  std::string name_;     // Of the TEMP table, without its schema.
  std::string rows_;     // The same with its schema.
};

}  // namespace lockstep::restore
