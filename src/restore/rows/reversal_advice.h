// What an operator should know about a reversal (commit_reversal.h) that is not complete.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "restore/rows/commit_reversal.h"
#include "restore/rows/table_shape.h"

namespace lockstep::restore {

// See ReversalPlan::split_triggers.
std::vector<std::pair<std::string, std::string>> find_split_triggers(const SchemaShape& schema,
                                                                     const ReversalPlan& plan);

// Narrows `selection` so that it leaves out the columns in conflict. Nullopt: there is no such
// column, nothing else would be left, or another table's triggers maintain that column's table.
std::optional<ChangeSelection> without_conflicts(ChangeSelection selection,
                                                 const ReversalPlan& plan);

}  // namespace lockstep::restore
