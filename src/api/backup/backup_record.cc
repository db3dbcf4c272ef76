#include "api/backup/backup_record.h"

#include <fmt/format.h>

#include <cstdint>

#include "api/backup/node_requests.h"
#include "base/bugs.h"
#include "base/hash.h"

namespace lockstep::api {
namespace {

constexpr Duration kBackupRecordWait = seconds(1);

// The writer is random, and one process sees only one log.
std::uint64_t backup_digest(const BackupLabel& label) {
  return hash64(fmt::format("{}.{}.{}", label.writer, label.index.value, label.time.unix_ms));
}

}  // namespace

bool BackupRecord::lacks(const BackupLabel& label) const {
  const node::ClusterSettings settings = cluster_settings(node_);
  return settings.version >= wire::kLatencyVersion &&
         settings.last_backup != backup_digest(label) && !LOCKSTEP_BUG(backup_owned_by_position);
}

void BackupRecord::add(const BackupLabel& label, TimePoint now) {
  if (proposed_at_ || !lacks(label)) return;
  proposed_at_ = now;
  node_.change_settings({.last_backup = backup_digest(label)},
                        life_.guard([this](const Status&) { proposed_at_.reset(); }));
}

bool BackupRecord::is_pending(TimePoint now) const {
  return proposed_at_ && now < *proposed_at_ + kBackupRecordWait;
}

}  // namespace lockstep::api
