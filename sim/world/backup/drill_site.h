// DrillSite is where one drill of backups and recovery takes place: a time line, a bucket and
// clusters of its own. It reports to the run's trace and violations.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/rng.h"
#include "sim/world/backup/side_cluster.h"

namespace lockstep::sim {

// The longest wait of a drill for something that must happen.
inline constexpr Duration kRestoreDrillBound = seconds(60);

class DrillSite {
 public:
  DrillSite(const BackupSite& outer, Rng rng);
  ~DrillSite();
  DrillSite(const DrillSite&) = delete;
  DrillSite& operator=(const DrillSite&) = delete;

  SimStore& store() { return store_; }
  // What a correct clock shows.
  [[nodiscard]] WallTime wall() const;

  // Starts a cluster of one or three voters beside the others.
  SideCluster& add(SideCluster::Shape shape, bool needs_peers = false);
  // Likewise, but it replaces the previous cluster.
  SideCluster& start(const BackupFlags& flags, bool needs_peers = false);

  // Lets time pass until the condition holds. False: the bound has passed, or a violation came.
  bool wait(const std::function<bool()>& condition, Duration bound = kRestoreDrillBound);
  void pass(Duration span);
  // Lets time pass while requests to the bucket fail. The faults end afterwards.
  void pass_with_faults(Duration span);

  // Sends the statement to the leader until it succeeds. Nullopt: it is reported as no progress.
  std::optional<std::string> ask(SideCluster& cluster, const std::string& path,
                                 const std::string& sql);
  // Likewise for the last cluster.
  std::optional<std::string> ask(const std::string& path, const std::string& sql);
  // A mark is a table whose name begins with "mark_". marks() returns their sorted names.
  bool add_mark(SideCluster& cluster, const std::string& mark);
  std::optional<std::string> marks(SideCluster& cluster);
  // Waits until the leader reports that the archive has a base and all commits.
  bool wait_for_archive(const SideCluster& cluster);

  // Starts a cluster, and stops it again. Returns its marks, or nullopt if it refused to start.
  std::optional<std::string> try_recovery(const SideCluster::Shape& shape);
  // Replaces the last cluster by one that restores, under faults, and must give that response.
  void expect_restored(const api::AutoRestoreOptions& restore, const std::string& query,
                       const std::string& expected);

  // Returns whether the run is still free of violations.
  bool expect(Rule rule, bool holds, const std::string& otherwise);

 private:
  Rng rng_;
  const TimePoint began_;  // On the run's own time line.
  EventQueue queue_;
  SimStore store_;
  const BackupSite site_;
  std::vector<std::unique_ptr<SideCluster>> clusters_;
};

}  // namespace lockstep::sim
