// What the library does for the system's `sqlite3` shell.
//
// Many dot-commands ignore the errors of their statements, which on a file hardly ever fail. With
// a cluster that is out of reach, `.dump` would write an empty script and exit with 0. So the
// library reports such errors itself. The shell has one thread, so these functions take no lock.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "errors.h"

namespace lockstep::library {

// The process is named sqlite3. Only then may the other functions be called.
bool is_sqlite_shell();

// Returns what sqlite3_exec() must run in place of `sql`, and notes where a dump starts and ends.
const char* begin_shell_script(const char* sql, bool in_transaction);
// Returns what the cluster must run in place of one statement, if that differs.
std::optional<std::string> shell_substitute(std::string_view sql);

// A statement has failed. During a dump, this ends the process, so that the script lacks its
// COMMIT. Otherwise it reports the error if a file would not have had it.
void note_shell_failure(const Verdict& verdict);
// Writes the message to standard error, and makes the process exit with 1 instead of 0.
void report_ignored_failure(std::string_view message);

}  // namespace lockstep::library
