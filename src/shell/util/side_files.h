// SQLite keeps part of a database in side files: NAME-journal, NAME-wal and NAME-shm. Copying the
// main file without them loses or half-applies transactions, and leaving them beside a replaced
// file makes SQLite apply them to the wrong database. These functions look beside the path as given
// and beside the file that its symbolic links lead to.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace lockstep::shell {

inline constexpr std::string_view kSqliteHeader{"SQLite format 3\0", 16};

// Fails with Errc::invalid if the database at `path` has a hot journal or a WAL that is not empty.
Status check_self_contained(const std::string& path);

// Whether `path` is a regular file that begins with kSqliteHeader.
bool is_database_file(const std::string& path);

// Calls `replace`, which overwrites the file at `path`, and deletes the old side files if it
// succeeds. Fails with Errc::busy, and changes nothing, if SQLite has the file locked.
Status replace_database(const std::string& path, const std::function<Status()>& replace);

}  // namespace lockstep::shell
