// Presents two env::Files to SQLite as the main file and the rollback journal of a database. This
// is how the executor's connection sees the overlay (sql/pages/overlay.h).
#pragma once

#include <sqlite3.h>

#include <optional>

#include "env/disk.h"
#include "sql/util/lane_locks.h"

namespace lockstep::sql {

struct VirtualFile {
  env::File& file;
  env::File& journal;
  // Once this asks to stop, all I/O of `file` fails. That ends work which never calls the progress
  // handler, and spares a rollback whose result is thrown away.
  const Interruption& interruption;
  // The first failure. All later I/O fails too, and the connection must be closed.
  std::optional<Error> failure = {};
};

// `file` outlives the SQLite file.
void open_virtual_file(VirtualFile& file, sqlite3_file* out);
void open_virtual_journal(VirtualFile& file, sqlite3_file* out);

}  // namespace lockstep::sql
