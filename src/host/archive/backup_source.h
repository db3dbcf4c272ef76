// The backup that `lockstep restore --backup` names: a SQLite file, its gzip, or the newest object
// at the target of an -auto-backup configuration.
#pragma once

#include <optional>
#include <string>

#include "base/time.h"
#include "env/disk.h"
#include "host/archive/progress_line.h"
#include "host/store/store_config.h"
#include "node/common/carried_settings.h"

namespace lockstep::host {

struct FetchedBackup {
  std::string name;                                    // Where it came from, for messages.
  std::uint64_t bytes = 0;                             // Of the SQLite file.
  std::optional<WallTime> time;                        // When it was made, if the target tells.
  std::optional<std::string> objection = {};           // See api/backup/backup_rivals.h.
  std::optional<node::CarriedSettings> settings = {};  // From its label.
};

class BackupSource {
 public:
  // Contacts no server. Errors are mistakes in the argument or the configuration.
  static Result<BackupSource> open(const std::string& path);

  // Writes the decrypted and decompressed SQLite file to the empty file `out`.
  Result<FetchedBackup> fetch(env::File& out, ProgressLine& progress);

 private:
  Result<FetchedBackup> read_file(const env::ObjectSink& sink) const;
  Result<FetchedBackup> download(const env::ObjectSink& sink) const;
  [[nodiscard]] Result<std::string> newest_key() const;

  std::string path_;
  StoreLocation target_;  // Its store is null if `path_` is the backup itself.
  bool has_timestamps_ = false;
};

}  // namespace lockstep::host
