// The library's state in a process: its configuration, its databases, and what it does at fork().
// Any thread may call these functions. The state is never destroyed, because a program may use
// SQLite in its exit handlers.
#pragma once

#include <mutex>
#include <string>

#include "base/result.h"
#include "database.h"

namespace lockstep::library {

// This lock is never held during a request. fork() takes it too.
std::unique_lock<std::mutex> lock_process();
std::unique_lock<std::mutex> try_lock_process();

// LOCKSTEP_FILES or LOCKSTEP_DATABASES was set when the library was loaded.
bool is_configured();
// Returns the database that an absolute path leads to, or null for a local file that may be opened.
Result<Database*> find_database(const std::string& path, bool is_read_only);
bool may_write_locally(const char* path) noexcept;
// Records the cluster's ID. Errc::exists: another path leads to the same cluster.
Status claim_cluster(Database& database);

// Writes a line to standard error, with control characters and invalid UTF-8 escaped.
void warn(const std::string& text);

}  // namespace lockstep::library
