// The database as SQL text, in the frame that rqlite's and SQLite's dumps have: tables by name with
// their rows, then everything else. What cannot be made anew is named in a comment.
#pragma once

#include <string>
#include <vector>

#include "sql/backup/backup.h"
#include "sql/backup/dump_queries.h"

namespace lockstep::sql {

// Only `tables`, with their indexes and triggers, if there are any. As write_backup().
// `keeps_rowids`: the rows of tables without an INTEGER PRIMARY KEY keep their rowids too.
BackupEnd write_dump(const DumpSource& source, const std::vector<std::string>& tables,
                     const PutPiece& put, bool keeps_rowids = false);

}  // namespace lockstep::sql
