// The names and labels of automatic backups. For the configured name NAME, a target may hold:
//
//   NAME                     the newest backup
//   YYYYMMDDHHMMSS_NAME      each backup, with "timestamp"
//   NAME.cluster-ID          the newest backup of cluster ID that is, or was, not safe under NAME
//   NAME.cluster-ID-WRITER   likewise, if a process with the same cluster ID replaced it
//   NAME.cluster-ID-key-KEY  likewise, if the node that replaced it lacked its encryption key
//   NAME.before-ID           the first backup without a label that cluster ID replaced
//   NAME.before-ID-latest    the newest of any further ones
//   NAME.noticed-ID          no backup, but the record of backup_rivals.h
//
// ObjectLabel::id is the database's hash, as in release 0.2.0. ObjectLabel::cluster is
// "CLUSTER.WRITER.TERM.INDEX.TIME.FOREIGN_KEYS.IS_ORDERED.SETTINGS", with decimal numbers; a later
// release may add fields. Releases up to 0.7.0 ignore and omit SETTINGS, and omit an
// IS_ORDERED of 0.
//
// A timestamp is the leader's time, unless an earlier backup has a later one. Then it is the second
// after that, so that the greatest name is the latest backup whatever the clocks do.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "api/backup/service_env.h"
#include "base/ids.h"
#include "base/time.h"
#include "env/object_store.h"
#include "node/common/carried_settings.h"

namespace lockstep::api {

// Two backups of equal states have the same content.
struct BackupState {
  std::string id;
  bool foreign_keys = false;
  std::optional<node::CarriedSettings> settings = {};  // Nullopt: the label does not have them.
  friend bool operator==(const BackupState&, const BackupState&) = default;
};

struct BackupLabel {
  BackupState state = {};
  // If this is empty, as after release 0.2.0, rqlite or a copy by hand, only state.id may be known.
  std::string cluster = {};
  std::uint64_t writer = 0;  // It is drawn anew for each process.
  Term term = {};
  LogIndex index = {};
  WallTime time = {};       // The backup has every commit before this time.
  bool is_ordered = false;  // Its timestamp was chosen after a listing of the earlier backups.
  friend bool operator==(const BackupLabel&, const BackupLabel&) = default;
};

env::ObjectLabel encode_label(const BackupLabel& label);
BackupLabel decode_label(const env::ObjectLabel& label);

std::string timestamped_name(std::string name, WallTime time);
// The time in the key of a timestamped backup.
std::optional<WallTime> time_in_name(std::string_view key);
// Whether `time` is further ahead of `now` than a difference between clocks explains.
bool is_ahead_of(WallTime time, WallTime now);
std::string cluster_backup_name(const std::string& name, std::string_view cluster);
std::string unlabelled_backup_name(const std::string& name, std::string_view cluster);

// All these block. They visit in ascending order, from the key `after` on.
Status visit_timestamped(env::ObjectStore& store, const std::string& name,
                         TransferProgress& progress,
                         const std::function<void(std::string_view key)>& visit,
                         const std::string& after = "");
Status visit_kept_backups(env::ObjectStore& store, const std::string& name,
                          const env::KeyVisitor& visit);
// These return an empty string if there is no such object. A restore uses backup_choice.h.
Result<std::string> find_greatest_timestamped(env::ObjectStore& store, const std::string& name,
                                              TransferProgress& progress,
                                              const std::string& after = "");
Result<std::string> find_kept_backup(env::ObjectStore& store, const std::string& name);

}  // namespace lockstep::api
