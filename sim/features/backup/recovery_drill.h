// After every node of a cluster is lost, a new cluster starts with -auto-restore and -auto-backup,
// while the bucket fails and its nodes crash. The backup is intact, absent, corrupt or unreachable.
// Each node must have the right data and settings when it first is ready. A restored cluster must
// then keep up its backups and maintenance although it restarts more often than their intervals.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "sim/features/backup/backup_bucket.h"
#include "sim/features/backup/side_cluster.h"

namespace lockstep::sim {

class RecoveryDrill {
 public:
  // Lets time pass until the condition holds. False: the bound has passed, or a violation came.
  using Wait = std::function<bool(const std::function<bool()>& condition, Duration bound)>;
  // What the lost cluster's last backup holds.
  struct Original {
    std::string tables;  // The response to kTablesQuery.
    bool foreign_keys = false;
  };
  static constexpr const char* kTablesQuery =
      "SELECT (SELECT group_concat(mark) FROM drill), (SELECT group_concat(k || ':' || v) FROM "
      "kv), "
      "(SELECT count(*) FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*')";

  RecoveryDrill(const BackupSite& site, BackupBucket& bucket, Original original, Wait wait,
                Rng rng);

  void run();
  // See SideCluster::state_line().
  [[nodiscard]] std::string state_line() const { return cluster_ ? cluster_->state_line() : ""; }

 private:
  enum class Backup : std::uint8_t { intact, absent, corrupt, unreachable };

  bool start_cluster();
  void check_ready_node(std::size_t index);
  void check_restarts();
  void check_failed_restore();
  bool write_mark(const std::string& mark);
  bool restart_all();
  void pass(Duration span);
  void expect(PlacedRule rule, bool holds, const std::string& otherwise);

  const BackupSite site_;
  BackupBucket& bucket_;
  const Original original_;
  const Wait wait_;
  Rng rng_;
  Backup backup_ = Backup::intact;
  std::unique_ptr<SideCluster> cluster_;
};

}  // namespace lockstep::sim
