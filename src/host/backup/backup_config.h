// The configuration files of -auto-backup and -auto-restore, in rqlite's format. The file of
// -archive can serve -auto-restore too.
#pragma once

#include <memory>
#include <string>

#include "api/backup/auto_backup.h"
#include "api/backup/backup_download.h"
#include "base/result.h"
#include "host/store/store_config.h"

namespace lockstep::host {

struct BackupConfig {
  std::unique_ptr<RealStore> store;
  api::BackupOptions options;
};

struct RestoreConfig {
  std::unique_ptr<RealStore> store;
  api::AutoRestoreOptions options;
};

// Errors name the flag, the file and the key.
Result<BackupConfig> read_backup_config(const std::string& path);
Result<RestoreConfig> read_restore_config(const std::string& path);

}  // namespace lockstep::host
