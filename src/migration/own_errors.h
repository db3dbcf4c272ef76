// Which failures of a replayed statement may be this program's own: it has bounds, an older SQLite
// than rqlite's, and no extensions. Others follow from the text and the data, and so were met at
// rqlite's nodes, too. Pure.
#pragma once

#include <string>
#include <string_view>

#include "sql/result.h"

namespace lockstep::migration {

// The first such error in the result of this command (wire/command.h); empty: there is none.
std::string own_error(std::string_view command, const sql::CommandResult& result);

}  // namespace lockstep::migration
