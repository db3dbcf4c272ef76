// DrillSite is where one drill of backups and recovery takes place: a time line, a bucket and
// clusters of its own. It reports to the run's trace and violations. It opens each unencrypted
// backup with plain SQLite, and requires the marks that were acknowledged up to the label's index.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/rng.h"
#include "sim/features/backup/side_cluster.h"

namespace lockstep::sim {

// The longest wait of a drill for something that must happen.
inline constexpr Duration kRestoreDrillBound = seconds(60);

// The clocks of a drill's machines are ahead of DrillSite::wall() by less than this.
inline constexpr Duration kDrillClockSkew = milliseconds(200);

// A table whose name begins with "mark_", as the client that created it knows it.
struct DrillMark {
  std::string table;
  LogIndex index;         // From the response.
  WallTime acknowledged;  // By DrillSite::wall().
};

// Each of the two returns the sorted names of the tables, separated by commas.
std::string mark_names(std::span<const DrillMark> marks);
// `file` is a SQLite file, which may be compressed. Other bytes have no marks.
std::string marks_in(const std::string& file);

class DrillSite {
 public:
  DrillSite(const BackupSite& outer, Rng rng);
  ~DrillSite();
  DrillSite(const DrillSite&) = delete;
  DrillSite& operator=(const DrillSite&) = delete;

  SimStore& store() { return store_; }
  // Use this in place of SimStore::observe().
  void observe(SimStore::Observer observer) { observer_ = std::move(observer); }
  [[nodiscard]] TimePoint now() const { return queue_.now(); }
  // What a correct clock shows.
  [[nodiscard]] WallTime wall() const;

  // Starts a cluster of one or three voters beside the others.
  SideCluster& add(SideCluster::Shape shape, bool needs_peers = false);
  // Starts a cluster on the disks that `source` has saved.
  SideCluster& add_clone(SideCluster::Shape shape, const SideCluster& source);
  // Likewise, but it replaces the previous cluster.
  SideCluster& start(const BackupFlags& flags, bool needs_peers = false);

  // Lets time pass until the condition holds. False: the bound has passed, or a violation came.
  bool wait(const std::function<bool()>& condition, Duration bound = kRestoreDrillBound);
  // Likewise for an expensive condition, which is checked only after each `step`.
  bool poll(const std::function<bool()>& condition, Duration step,
            Duration bound = kRestoreDrillBound);
  void pass(Duration span);
  // Begins or ends an outage, in which every request to the bucket fails.
  void set_outage(bool is_down);
  // Lets time pass while requests to the bucket fail. The faults end afterwards.
  void pass_with_faults(Duration span);

  // Sends the statement to the leader until it succeeds. Nullopt: it is reported as no progress.
  std::optional<std::string> ask(SideCluster& cluster, const std::string& path,
                                 const std::string& sql);
  // Likewise for any request. Unless it `needs_ready`, a leader is enough.
  std::optional<std::string> ask(SideCluster& cluster, const api::Request& request,
                                 bool needs_ready);
  // Likewise for the last cluster.
  std::optional<std::string> ask(const std::string& path, const std::string& sql);
  // Writes a mark as soon as a leader accepts it, even if the cluster is not ready.
  bool add_mark(SideCluster& cluster, const std::string& mark);
  // The marks that add_mark() has written to this cluster, in their order. A drill that takes some
  // of them back must remove them here.
  std::vector<DrillMark>& written(const SideCluster& cluster) { return written_[&cluster]; }
  // Queries the marks, and returns them as mark_names() does.
  std::optional<std::string> marks(SideCluster& cluster);
  // These two use /settings.
  bool set_foreign_keys(SideCluster& cluster, bool is_enforced);
  bool expect_foreign_keys(SideCluster& cluster, bool is_enforced);
  // The marks in the object with this name, or "" if there is none.
  [[nodiscard]] std::string stored_marks(const std::string& key) const;
  // Waits until that backup has exactly the marks that were written to the cluster.
  bool wait_for_backup(const SideCluster& cluster, const std::string& key);
  // Waits until the leader reports that the archive has a base and all commits.
  bool wait_for_archive(const SideCluster& cluster);

  // Starts a cluster, and stops it again. Returns its marks, or nullopt if it refused to start.
  std::optional<std::string> try_recovery(const SideCluster::Shape& shape);
  // Replaces the last cluster by one that restores, under faults, and must give that response.
  void expect_restored(const api::AutoRestoreOptions& restore, const std::string& query,
                       const std::string& expected);

  // Returns whether the run is still free of violations.
  bool expect(PlacedRule rule, bool holds, const std::string& otherwise);

 private:
  SideCluster& create(SideCluster::Shape shape, std::size_t voters);
  void check_upload(std::size_t client, const std::string& key, const SimStore::Object& object);

  Rng rng_;
  const TimePoint began_;  // On the run's own time line.
  EventQueue queue_;
  SimStore store_;
  const BackupSite site_;
  std::vector<std::unique_ptr<SideCluster>> clusters_;
  std::map<const SideCluster*, std::vector<DrillMark>> written_;  // It is never iterated.
  std::uint64_t requests_ = 0;
  SimStore::Observer observer_;
};

}  // namespace lockstep::sim
