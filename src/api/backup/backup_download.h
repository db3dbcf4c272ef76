// Fetches the database that -auto-restore starts a cluster from: a backup, or a state that is
// rebuilt from an archive. It blocks.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/backup/service_env.h"
#include "env/disk.h"
#include "env/object_store.h"
#include "node/common/carried_settings.h"
#include "restore/archive/restore.h"

namespace lockstep::api {

struct AutoRestoreOptions {
  std::string key;
  // It limits the whole download. Without it, only a download that makes no progress is ended.
  std::optional<Duration> timeout = {};
  bool continue_on_failure = false;
  bool timestamp = false;  // The newest timestamped backup stands in for an absent `key`.
  // `key` names an archive. Otherwise that is found out, if the credentials may list objects.
  bool is_archive = false;
  restore::RestorePoint point = {};
  std::string history = {};
};

struct FetchedBackup {
  std::string name;  // For messages.
  // Returns up to `bytes` bytes of the SQLite file, and nothing at its end. It blocks, and so does
  // the destruction of its last copy.
  std::function<Result<std::string>(std::uint64_t offset, std::size_t bytes)> read;
  std::uint64_t bytes = 0;
  std::uint64_t downloaded_bytes = 0;
  bool is_sqlite = true;
  // These two are nullopt if the backup does not record them.
  std::optional<bool> foreign_keys = {};
  std::optional<node::CarriedSettings> settings = {};
  ClusterId source = {};  // The cluster whose data it is. It is nil if that is not known.
  std::vector<std::string> warnings = {};
};

// Errc::not_found: the target certainly has no backup. Errc::invalid: the configuration is wrong,
// such as the encryption key. Any other error means that the backup cannot be read.
Result<FetchedBackup> fetch_backup(env::ObjectStore& store, const AutoRestoreOptions& options,
                                   const std::shared_ptr<env::ScratchFile>& spool, env::Disk& disk,
                                   WallTime now, TransferProgress& progress);

}  // namespace lockstep::api
