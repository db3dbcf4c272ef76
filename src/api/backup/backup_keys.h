// Which encryption keys the backups at a target need, and how /status shows that.
#pragma once

#include <set>
#include <string>

#include "env/object_store.h"
#include "node/common/key_watch.h"

namespace lockstep::api {

struct BackupKeys {
  std::set<std::string> used;
  bool is_complete = true;  // It is false if the credentials may not list or read the backups.
};

// Examines the backup `name`, its timestamped and kept backups (backup_names.h), and the objects
// `known`. Among more than 64 timestamped backups it examines 64, and searches between two of them
// only if their keys differ. It blocks.
Result<BackupKeys> find_backup_keys(env::ObjectStore& store, const std::string& name,
                                    std::set<std::string> known);

// Returns the object "encryption" of a status, or "" if nothing is encrypted.
std::string key_report_json(const node::KeyReport& report);

}  // namespace lockstep::api
