// The parts of lockstep-sim that test the user's own application or SQL.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "sim/cli/options.h"

namespace lockstep::sim {

// Whether the arguments, without the program's name, begin with "serve" or "test".
bool is_app_command(const std::vector<std::string>& arguments);
// Returns the exit status.
int run_app_command(const std::vector<std::string>& arguments);

// Reads and checks SimOptions::workload_file, and makes the options run it. An error names the
// file and the line.
Status use_workload_file(SimOptions& options);

}  // namespace lockstep::sim
