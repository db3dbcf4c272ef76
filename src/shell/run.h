// `lockstep run`: executes a command with Lockstep's libsqlite3.so.0 in place of the system's. The
// command replaces this process, so it gets the signals and gives the exit code.
#pragma once

#include <string>

namespace lockstep::shell {

// `arguments` follow the word "run", and end with null. Returns the exit code if nothing is
// executed.
int run_command(const std::string& program, char** arguments);

}  // namespace lockstep::shell
