// The configuration files of -auto-backup and -auto-restore, in rqlite's format.
#pragma once

#include <string>

#include "base/result.h"
#include "base/time.h"
#include "host/store/store_config.h"

namespace lockstep::host {

struct BackupConfig {
  StoreLocation target;
  Duration interval{};
  bool no_compress = false;
  bool timestamp = false;
  bool vacuum = false;
};

struct RestoreConfig {
  StoreLocation source;
  Duration timeout = seconds(30);
  bool continue_on_failure = false;
};

// Errors name the flag, the file and the key.
Result<BackupConfig> read_backup_config(const std::string& path);
Result<RestoreConfig> read_restore_config(const std::string& path);

}  // namespace lockstep::host
