// Decides which rows come back in a table restore (table_restore.h), and writes them to the result.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "restore/rows/table_restore.h"

namespace lockstep::restore {

// The databases of a table restore. `result` is the schema "main".
struct RestoreShapes {
  SchemaShape earlier;
  SchemaShape current;
  SchemaShape result;
  SchemaShape before_mistake;  // Empty if there is no such copy.
};

// Why the rows of `earlier` do not fit into `now`, or "".
std::string misfit(const TableShape& earlier, const TableShape& now);

// `chosen` are names in lower case, of tables that exist in the result and have no misfit().
// Returns the names of all tables whose rows may have changed.
Result<std::set<std::string>> return_rows(LocalFiles& files, const RestoreShapes& shapes,
                                          const TableRestore& request,
                                          const std::set<std::string>& chosen,
                                          std::vector<std::string>& notes);

}  // namespace lockstep::restore
