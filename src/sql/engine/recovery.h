// Brings the files of a database to the state their manifest names, or creates them. Before any
// connection is open; see docs/internals/storage.md, "Manifest and checkpoints".
#pragma once

#include <memory>

#include "base/result.h"
#include "sql/database.h"
#include "sql/vfs/vfs.h"
#include "storage/meta/manifest.h"

namespace lockstep::sql {

// The manifest, made if the folder is new, for recover_files() to settle. Errc::refused: it is
// missing where there is data; nothing was changed.
Result<std::unique_ptr<storage::Manifest>> open_manifest(env::Disk& disk);

// Success: main file and WAL hold exactly manifest.current(), and the WAL nothing beyond. Creates
// the database if the manifest names no state yet. Errc::corrupt: the files do not hold it; nothing
// was changed. Returns what recover_sums() does.
Result<WalContents> recover_files(DatabaseFiles& files, storage::Manifest& manifest);

}  // namespace lockstep::sql
