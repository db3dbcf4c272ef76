// The variables with which `lockstep run` gives its libraries and settings to a command.
#pragma once

#include <string>

#include "base/result.h"
#include "client/paths/database_paths.h"

namespace lockstep::shell {

// Returns "" if the variable is not set.
std::string environment_value(const char* name);

// Replaces the settings of an enclosing `lockstep run`. Errc::not_found: a library is not
// installed.
Status set_run_environment(const client::PathVariables& variables, bool allows_copies);

}  // namespace lockstep::shell
