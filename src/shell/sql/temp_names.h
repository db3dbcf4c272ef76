// Finds the TEMP objects that the statements after a transaction may rely on.
#pragma once

#include <set>
#include <span>
#include <string>

#include "client/stream/statement.h"

namespace lockstep::shell {

// Returns the names, in lower case, of the TEMP objects that the statements create and do not drop.
// An attached database has the name "".
std::set<std::string> lasting_temp_names(std::span<const client::Statement> statements);

}  // namespace lockstep::shell
