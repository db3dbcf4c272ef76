// Restores a database from an archive in an object store: lists it, chooses the cluster and the
// history, and rebuilds the file. It never guesses between histories with different content.
#pragma once

#include <string>

#include "restore/archive/archive_source.h"
#include "sql/backup/origin.h"

namespace lockstep::restore {

struct ArchiveSelection {
  RestorePoint point = {};
  std::string history = {};  // A prefix of its name.
  // Without this, an archive with several clusters is refused. With it, the latest state is that of
  // the last cluster that has a complete base and a schema, unless another such cluster wrote at
  // the same time, or wrote earlier and the last one started with an empty database. A time or an
  // index is taken from the only cluster that has it. In both cases the restore is refused if the
  // lineage (node/common/lineage.h) speaks for another cluster that has data.
  bool follows_clusters = false;
};

struct ArchiveRestore {
  RestoredDatabase database;
  std::string history;
  sql::Origin origin;
  bool is_empty = false;  // The database has no schema of a user.
};

// Replaces the content of `out`, and neither syncs it nor stamps it with the origin. It blocks.
//   Errc::not_found  there is no archive
//   Errc::corrupt    the intact objects do not suffice
//   Errc::invalid    the encryption key is wrong or missing
//   Errc::refused    the selection is ambiguous or not in the archive, or a permission is missing
//   others           the store or the file failed, and a retry may succeed
Result<ArchiveRestore> restore_from_archive(const ArchiveSource& source,
                                            const ArchiveSelection& selection, env::File& out);
// The same with a listing for `selection.history`, which it may complete.
Result<ArchiveRestore> restore_from_archive(const ArchiveSource& source, ArchiveListing& listing,
                                            const ArchiveSelection& selection, env::File& out);

Status stamp_origin(env::File& file, const sql::Origin& origin);

}  // namespace lockstep::restore
