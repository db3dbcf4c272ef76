// SkippedRows collects the rows that the undo of a commit skips. It keeps a few examples and one
// bit for each row in memory, and writes the complete list to a file.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "restore/rows/commit_reversal.h"
#include "restore/undo/undo_host.h"

namespace lockstep::restore {

class SkippedRows {
 public:
  // `host` outlives it.
  explicit SkippedRows(const UndoHost& host) : host_(host) {}

  // It ignores a row that an earlier plan has skipped too.
  Status add(const SkippedRow& row);
  // Whether one of the rows since the last take_lines() stays deleted.
  [[nodiscard]] bool has_deleted_rows() const;
  // Describes the rows since the last call, by table and reason. The lines are not yet escaped.
  std::vector<std::string> take_lines(std::string_view heading);

 private:
  using Cause = std::tuple<std::string, ChangeKind, std::string_view>;
  struct Group {
    std::uint64_t rows = 0;
    std::vector<SkippedRow> examples;
  };

  Status flush();
  Result<std::string> save();

  const UndoHost& host_;
  std::map<std::string, std::vector<bool>> known_;  // By table and SkippedRow::number.
  std::uint64_t total_ = 0;
  std::map<Cause, Group> groups_;
  std::string unwritten_;
  std::uint64_t written_ = 0;
};

}  // namespace lockstep::restore
