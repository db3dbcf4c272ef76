// Finds a user's password outside the command line, which other users of the machine can read.
#pragma once

#include <string>

#include "base/result.h"

namespace lockstep::client {

// Turns the value of --user into "user:password". If it has no password, that is the first line of
// `file`, or else $LOCKSTEP_PASSWORD, or else is asked for on the terminal. An empty `user` stays
// empty. The errors are Errc::invalid, and show neither argument: each may be a misplaced password.
Result<std::string> complete_credentials(const std::string& user, const std::string& file);

}  // namespace lockstep::client
