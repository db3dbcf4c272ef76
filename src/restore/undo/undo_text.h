// The lines in which `lockstep restore --cluster` describes a change. They hold users' names and
// values, and are not yet escaped for a terminal.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "restore/rows/commit_reversal.h"

namespace lockstep::restore {

// `text` as one word of a shell command.
std::string shell_word(std::string_view text);
// Such as "1 later commit" or "2 later commits".
std::string counted(std::uint64_t count, std::string_view noun);

std::vector<std::string> difference_lines(const Difference& difference);
// One line for each table and column, which says whether it is selected.
std::vector<std::string> change_lines(const std::vector<CommitChange>& changes);
// Names the columns in conflict, and what the triggers of an incomplete reversal would have done.
std::vector<std::string> conflict_lines(const ReversalPlan& plan);
// The ways to go on after a refusal because of skipped rows, with the safe ones first.
std::string refusal_advice(const ReversalPlan& plan);

}  // namespace lockstep::restore
