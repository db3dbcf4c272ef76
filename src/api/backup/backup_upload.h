// The requests that an automatic backup makes of its store. They block. An upload first copies a
// backup that its cluster did not write, or that it cannot decrypt, to another name
// (backup_names.h).
//
// Looking at an object and replacing it are two requests. A backup that another cluster uploads
// between them is replaced without a copy; that cluster notices, and uploads it again.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "api/backup/backup_names.h"
#include "api/backup/service_env.h"
#include "env/object_store.h"

namespace lockstep::api {

struct StoredBackup {
  std::string key;
  BackupLabel label;
  env::ObjectInfo info;
};

// Errc::refused: it is absent or the credentials may not read it, and the store does not say which.
Result<StoredBackup> examine_backup(env::ObjectStore& store, const std::string& key);

struct UploadPlan {
  std::string key;
  std::string cluster_key;  // The name that only this cluster's backups have.
  BackupLabel label;
  // What `key` held before the leader last confirmed its leadership, and whether that is its own.
  std::optional<BackupLabel> seen;
  bool is_seen_own = false;
  // It seems to be the leader's own, but has no record (backup_record.h), so it is kept.
  bool is_seen_unproven = false;
  bool had_own = false;        // The previous check found a backup of this cluster.
  bool is_key_unique = false;  // No earlier backup had this name.
  bool restore_failed = false;
  bool is_upload_only = false;  // An earlier upload found that the credentials may not read.
  bool compress = true;
};

struct UploadOutcome {
  std::string key;
  std::uint64_t bytes = 0;
  bool is_upload_only = false;
  // The label of a backup that was replaced although this cluster may not have written it.
  std::optional<BackupLabel> displaced = {};
  std::string kept_as = {};     // It is empty if the credentials do not allow another name.
  bool was_unreadable = false;  // The backup that is kept needs a key that this node lacks.
  bool was_own_kept = false;    // Another cluster has replaced and kept a backup of this one.
};

// Uploads the SQLite file in `copy`. Errc::not_leader: a later leader has uploaded meanwhile.
Result<UploadOutcome> upload_backup(env::ObjectStore& store, const UploadPlan& plan,
                                    const env::ScratchFile& copy, env::ScratchFile& scratch,
                                    TransferProgress& progress);

}  // namespace lockstep::api
