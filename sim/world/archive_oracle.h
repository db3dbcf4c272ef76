// ArchiveOracle holds the objects of the simulated target, and restores databases from them. A
// restore must give the hash that a replica reported at that index. With a damaged or missing
// object it must give that hash or fail.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/rng.h"
#include "node/archive/catalog.h"
#include "node/node.h"
#include "node/recovery/restore.h"
#include "sim/judges/violation.h"

namespace lockstep::sim {

class ArchiveOracle {
 public:
  ArchiveOracle(Violations& violations, Rng rng) : violations_(violations), rng_(rng) {}

  void put(const std::string& name, std::string bytes) { objects_[name] = std::move(bytes); }
  void remove(const std::string& name);
  [[nodiscard]] Result<std::string> get(const std::string& name) const;
  [[nodiscard]] std::vector<std::string> list(const std::string& prefix) const;

  // Records the node's newest hash.
  void after_step(const node::Node& node);
  // Looks for gaps, and restores one history at some indexes and at a time.
  void check(TimePoint now);
  // Restores the node's cluster at `index`. Returns false if no history lists that index.
  bool check_index(TimePoint now, const node::Node& node, LogIndex index);

 private:
  void check_restore(TimePoint now, const node::ArchiveHistory& history,
                     const node::RestorePoint& point);
  void check_damaged(TimePoint now, node::ArchiveHistory history, LogIndex index);
  void check_hash(TimePoint now, const node::ArchiveHistory& history, LogIndex index,
                  std::uint64_t hash);

  Violations& violations_;
  Rng rng_;
  std::map<std::string, std::string> objects_;
  // Histories that retention has begun to delete whole. A deposed leader may still add to them.
  std::set<std::string> retired_;
  std::map<ClusterId, std::map<LogIndex, std::uint64_t>> hashes_;
};

}  // namespace lockstep::sim
