#include "base/bugs.h"

#include <algorithm>
#include <array>

#include "base/check.h"

namespace lockstep {
namespace {

struct BugRow {
  std::string_view name;   // As --bug and LOCKSTEP_BUG take it.
  std::string_view story;  // The line that --list-bugs prints.
  // The test that finds the bug, if random faults rarely or never reach it. Otherwise ci/teeth
  // requires a seed that finds it.
  std::string_view test = {};
};

// The only definition of each bug. tests/support/injected_bugs.py reads the same files.
constexpr auto kBugRows = std::to_array<BugRow>({
#include "base/bug_table/api.inc"
#include "base/bug_table/archive.inc"
#include "base/bug_table/batching.inc"
#include "base/bug_table/changes.inc"
#include "base/bug_table/checkers.inc"
#include "base/bug_table/claims.inc"
#include "base/bug_table/client.inc"
#include "base/bug_table/consensus.inc"
#include "base/bug_table/descriptions.inc"
#include "base/bug_table/membership.inc"
#include "base/bug_table/session_reads.inc"
#include "base/bug_table/sql.inc"
#include "base/bug_table/storage.inc"
#include "base/bug_table/transactions.inc"
#include "base/bug_table/undo.inc"
});

const BugRow* row_of(Bug bug) {
  const auto* row =
      std::ranges::find(kBugRows, bug, [](const BugRow& each) { return bug_named(each.name); });
  return row == kBugRows.end() ? nullptr : row;
}

}  // namespace

std::string_view bug_name(Bug bug) {
  const BugRow* row = row_of(bug);
  return row ? row->name : "none";
}

std::optional<Bug> bug_from_name(std::string_view name) {
  const BugRow* row = row_of(bug_named(name));
  if (!row || row->name != name) return std::nullopt;
  return bug_named(name);
}

std::string_view bug_story(Bug bug) {
  const BugRow* row = row_of(bug);
  return row ? row->story : "";
}

std::vector<Bug> all_bugs() {
  std::vector<Bug> bugs;
  for (const auto& row : kBugRows) bugs.push_back(bug_named(row.name));
  return bugs;
}

#ifdef LOCKSTEP_SIMULATION
namespace {
Bug switched_on = Bug::none;
}
void switch_bug_on(Bug bug) {
  CHECK(bug == Bug::none || row_of(bug) != nullptr);
  switched_on = bug;
}
bool bug_is_on(Bug bug) {
  return switched_on == bug;
}
#endif

}  // namespace lockstep
