// The reason for refusing a database file, as a user reads it. The state machine's own reasons are
// stored in the database as responses to keyed entries, so they are part of the log format and
// cannot be reworded. They are translated here, on their way to the user.
#pragma once

#include <string>

namespace lockstep::sql {

// Text that needs no translation is returned as it is.
std::string explain_refusal(std::string reason);

}  // namespace lockstep::sql
