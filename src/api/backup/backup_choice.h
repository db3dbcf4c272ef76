// Chooses the latest of the timestamped backups. That is usually the one with the greatest name
// (backup_names.h). Release 0.3.0 and a leader that may not list objects name a backup by their
// clock alone, so the terms and indexes in the labels decide if that clock may have been ahead.
#pragma once

#include <string>

#include "api/backup/service_env.h"
#include "base/time.h"
#include "env/object_store.h"

namespace lockstep::api {

// Returns the key of the backup, or "" if there is none. It blocks. Errc::refused: the order is not
// known, or a permission is missing.
Result<std::string> choose_timestamped(env::ObjectStore& store, const std::string& name,
                                       WallTime now, TransferProgress& progress);

}  // namespace lockstep::api
