// The lines in which `lockstep restore --cluster` describes a change. They hold users' names and
// values, and are not yet escaped for a terminal.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sql/undo/commit_reversal.h"

namespace lockstep::host {

// Such as "1 later commit" or "2 later commits".
std::string counted(std::uint64_t count, std::string_view noun);

std::vector<std::string> difference_lines(const sql::Difference& difference);
// One line for each table and column, which says whether it is selected.
std::vector<std::string> change_lines(const std::vector<sql::CommitChange>& changes);
std::string skipped_line(const sql::SkippedRow& row);

struct SkippedSummary {
  std::vector<std::string> lines;
  bool names_every_row = true;
};
// Groups the rows by table and reason. A large group gets a count and examples.
SkippedSummary summarize_skipped(const std::vector<sql::SkippedRow>& rows);

}  // namespace lockstep::host
