// If Swarm::backups is set, every node has -auto-backup with a faulty bucket, which may hold a
// predecessor's backup. While faults last, the backup is deleted and corrupted, and a staging copy
// may use the same name. Otherwise every method does nothing.
#pragma once

#include <cstddef>
#include <memory>

#include "node/common/options.h"

namespace lockstep::sim {

class World;

class SimBackups {
 public:
  explicit SimBackups(World& world);
  ~SimBackups();
  SimBackups(const SimBackups&) = delete;
  SimBackups& operator=(const SimBackups&) = delete;

  // Call it while the machine starts a process.
  void configure(std::size_t machine, node::NodeOptions& options);
  void set_faulty(bool faulty);
  // Requires that the backup catches up, also after a deletion and a replacement. Then it kills
  // every node for good, and runs a RecoveryDrill. Precondition: the faults have ended.
  void finish();

 private:
  class Run;

  World& world_;
  std::unique_ptr<Run> run_;
};

}  // namespace lockstep::sim
