// .restore and .boot: checks a database file or a SQL dump locally, and then uploads it. A file
// that would restore nothing, or only a part of its database, is refused before anything is sent.
#pragma once

#include <string>

#include "base/result.h"

namespace lockstep::shell {

class Session;

// A SQLite file replaces the database. SQL text does so with `replace`, and is otherwise run
// against the existing database. Both may be gzipped. If a source without tables would replace
// tables, this warns, and asks first if a person has typed the command. Errc::unknown: the restore
// may or may not take effect.
Status restore_file(Session& session, const std::string& path, bool replace);
// Sends a SQLite file to /boot.
Status boot_file(Session& session, const std::string& path);

inline constexpr const char* kDumpRollsBack =
    "the dump ends with ROLLBACK, so nothing was restored; sqlite3 writes that when the source "
    "database is corrupt (try its .recover command)";

}  // namespace lockstep::shell
