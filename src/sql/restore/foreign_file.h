// A database file that came from elsewhere, made the database of a data folder that has none yet.
// It is checked as one that clients load (sql/restore/loader.h), but stays on the disk all the
// time, and so may have any size; and what our databases are not, other page sizes for one, is
// changed.
#pragma once

#include "base/result.h"
#include "env/disk.h"
#include "sql/database.h"

namespace lockstep::sql {

// The file stands under the name kMainName, complete without a write-ahead file, and `disk` holds
// nothing else of a database. Success: it is installed as an image that nobody has brought
// (sql/image.h), of index 1, with a membership without members; the next Database::open() finds it.
// Errc::refused: it cannot be one of ours; the text, "it is ...", says why. Takes as
// long as reading all of it a few times. Before any Database is open.
Status adopt_file(env::Disk& disk, const DatabaseOptions& options);

}  // namespace lockstep::sql
