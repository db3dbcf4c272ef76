// Finds what a commit changed, and which of that a reversal takes back (commit_reversal.h).
#pragma once

#include <vector>

#include "restore/rows/reversed_rows.h"

namespace lockstep::restore {

struct CommitShapes {
  SchemaShape before;
  SchemaShape after;
  SchemaShape present;
};

// `files` has the databases as "before_commit", "after_commit" and "main". Fills `plan.changes`,
// and returns the tables with selected changes, which refer to `shapes`. Errc::refused: nothing is
// selected, or a selected change cannot be reversed.
Result<std::vector<CommitTable>> select_changes(LocalFiles& files, const CommitShapes& shapes,
                                                const CommitReversal& request, ReversalPlan& plan);

}  // namespace lockstep::restore
