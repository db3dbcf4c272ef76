// ArchiveOracle restores databases from the simulated target. A restore must give the hash that a
// replica reported at that index. It may fail only if it needs a damaged or missing object.
// The archived settings must be those of that replica's log at the index.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/rng.h"
#include "node/archive/catalog.h"
#include "node/archive/settings_record.h"
#include "node/node.h"
#include "restore/archive/restore.h"
#include "sim/features/archive/archive_damage.h"
#include "sim/machine/store/object_store.h"
#include "sim/oracles/violation.h"

namespace lockstep::sim {

class ArchiveOracle {
 public:
  ArchiveOracle(Violations& violations, const SimStore& store, const ArchiveDamage& damage, Rng rng)
      : violations_(violations), store_(store), damage_(damage), rng_(rng) {}

  // A node is about to delete this object.
  void deleted(const node::ObjectName& name);
  void deleted(const node::SettingsRecord& record);

  // Records the node's newest hash, and its settings there.
  void after_step(const node::Node& node);
  // Looks for gaps, and restores one history at some indexes and at a time.
  void check(TimePoint now);
  // Restores the node's cluster at `index`. Returns false if no history can.
  bool check_index(TimePoint now, const node::Node& node, LogIndex index);
  // Whether damage has hit the newest base of the history, or anything after it.
  [[nodiscard]] bool is_newest_state_damaged(const std::string& history) const;

 private:
  // Whether a restore to this point may need an object that was deleted or corrupted.
  [[nodiscard]] bool needs_damaged_object(const node::ArchiveHistory& history,
                                          const restore::RestorePoint& point) const;
  [[nodiscard]] Result<std::string> get(const std::string& name) const;
  [[nodiscard]] std::vector<std::string> list(const std::string& prefix) const;
  // Returns whether the restore succeeded.
  bool check_restore(TimePoint now, const node::ArchiveHistory& history,
                     const restore::RestorePoint& point);
  void check_damaged(TimePoint now, node::ArchiveHistory history, LogIndex index);
  void check_hash(TimePoint now, const node::ArchiveHistory& history, LogIndex index,
                  std::uint64_t hash);
  void check_settings(TimePoint now, const node::ArchiveHistory& history, LogIndex index);

  Violations& violations_;
  const SimStore& store_;
  const ArchiveDamage& damage_;
  Rng rng_;
  // Histories that retention has begun to delete whole. A deposed leader may still add to them.
  std::set<std::string> retired_;
  std::map<ClusterId, std::map<LogIndex, std::uint64_t>> hashes_;
  // The names of the settings that are on, by the cluster's ID and the index.
  std::map<std::pair<std::string, LogIndex>, std::string> settings_;
  // For each history that has lost a settings record to retention, the indexes before this one may
  // have expired.
  std::map<std::string, LogIndex> settings_kept_from_;
};

}  // namespace lockstep::sim
