// `lockstep import`, which is `lockstepd import`: makes a data folder with the rows of an rqlite
// node that is stopped, or of a SQLite file. See usage in import_command.cc and
// docs/guide/from-rqlite.md.
#pragma once

#include <span>
#include <string_view>

namespace lockstep::host {

// `arguments` without the verb. What was made is told on standard output, all else on standard
// error. 0: done; 1: nothing was made, for the reason that is told; 2: wrong arguments; 3: nothing
// was made, as the rows might differ from those that were there.
int run_import(std::span<const std::string_view> arguments);

}  // namespace lockstep::host
