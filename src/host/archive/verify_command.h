// `lockstep restore --verify`: proves that an archive or a backup restores, without touching a
// cluster. The database is rebuilt in $TMPDIR and gets the checks of a load. Both functions print
// their findings, and fail if there is any problem.
#pragma once

#include "host/archive/backup_source.h"
#include "host/archive/restore_output.h"

namespace lockstep::host {

Status verify_archive(OpenArchive& archive, const RestoreOptions& options);
Status verify_backup(BackupSource& backup, const RestoreOptions& options);

}  // namespace lockstep::host
