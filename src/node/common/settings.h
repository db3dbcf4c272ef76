// ClusterSettings: what must be the same on all members. They are chosen at bootstrap and changed
// by a log entry (raft::Membership), so that no node's flags decide for itself.
//
// Format: u8 format (2), u64 unused (0), bool foreign keys, u32 cluster version. Format 1, of
// release 0.1.0, has an SQL engine fingerprint in the unused field and ends before the cluster
// version. Later formats add to the end and are read as far as they are known, so every binary can
// tell which version a log requires. Format 3 adds a bool, restore failed, and is written only if
// that is true. Format 4 adds two more, concurrent transactions and foreign keys for streams, and
// is written only if one of them is true. Format 5 (cluster version 3) adds a u8 count and the
// strings of the preferred leaders, and is written only if there are any. Format 6 (also cluster
// version 3) adds a u64, the last backup, and is written only if that is not 0. Format 7 (cluster
// version 4) adds a bool, check vectors, and is written only if that is true.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "raft/membership.h"
#include "wire/cluster_version.h"

namespace lockstep::node {

struct ClusterSettings {
  wire::ClusterVersion version = wire::kFirstVersion;
  bool foreign_keys = false;  // -fk
  // The cluster started empty because -auto-restore could not read the backup, so it must not
  // upload over that backup.
  bool restore_failed = false;
  // These two need cluster version 2 (docs/guide/transactions.md).
  bool concurrent_transactions = false;
  bool stream_foreign_keys = false;
  // The nodes that should lead, the best first (node/preference/preference.h). It needs cluster
  // version 3. An ID stays in the list when its node is removed or loses its vote.
  std::vector<NodeId> preferred_leaders = {};
  // Identifies the newest automatic backup that was made from this log, or is 0. It needs cluster
  // version 3 (api/backup/backup_record.h).
  std::uint64_t last_backup = 0;
  // A statement fails if it writes a vector that does not fit its index. It needs cluster version 4
  // (sql/vectors/write_check.h).
  bool check_vectors = false;
  friend bool operator==(const ClusterSettings&, const ClusterSettings&) = default;
};

// The settings to change. The others keep their values.
struct SettingsChange {
  std::optional<bool> foreign_keys = {};
  std::optional<bool> concurrent_transactions = {};
  std::optional<bool> stream_foreign_keys = {};
  std::optional<std::vector<NodeId>> preferred_leaders = {};
  std::optional<std::uint64_t> last_backup = {};
  std::optional<bool> check_vectors = {};
};

// The list of preferred leaders shares raft::kMembershipBytesMax with the members.
inline constexpr std::size_t kPreferredLeadersMax = 16;
inline constexpr std::size_t kPreferredLeadersBytesMax = 512;  // Of all IDs together.
// Errc::invalid if the list is too long, or has an empty or repeated ID.
Status check_preferred_leaders(const std::vector<NodeId>& ids);

std::string encode(const ClusterSettings& settings);
// Nullopt: the cluster has settled on nothing yet.
std::optional<ClusterSettings> settings_of(const raft::Membership& membership);
// The first version if the membership records none.
wire::ClusterVersion version_of(const raft::Membership& membership);

// Errc::invalid, with a message for the operator, unless a binary that supports `supported` may
// open a data directory whose newest membership is `stored`. An empty membership passes.
Status check_stored_version(const raft::Membership& stored, wire::VersionRange supported);

}  // namespace lockstep::node
