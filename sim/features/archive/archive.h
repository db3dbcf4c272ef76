// The simulated archive target. If Swarm::archives is set, every node archives to one SimStore. In
// some seeds objects are deleted or corrupted, or a second cluster uses the same place.
// ArchiveOracle and ArchiveWriterOracle check the result. Otherwise every method does nothing.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "node/common/options.h"

namespace lockstep::node {
struct ArchivePolicy;
}

namespace lockstep::sim {

class Machine;
class SimStore;
class World;

inline constexpr const char* kArchivePrefix = "archive/";

class SimArchive {
 public:
  explicit SimArchive(World& world);
  ~SimArchive();
  SimArchive(const SimArchive&) = delete;
  SimArchive& operator=(const SimArchive&) = delete;

  // Gives the node of this machine its connection to the target.
  void configure(std::size_t machine, node::NodeOptions& options);
  void set_faulty(bool faulty);
  void after_step(const Machine& machine);
  // Call it when a graceful stop begins. The result checks, when that stop ends, that the archive
  // has what the node had applied. It is empty if the nodes do not archive.
  [[nodiscard]] std::function<void()> watch_stop(const Machine& machine);
  // Requires that the archive catches up with the leader. Precondition: the faults have ended.
  void finish();

  // Returns null if the nodes do not archive.
  [[nodiscard]] SimStore* store();
  // For scenarios: uses this policy and a fast store, and draws no faults. Call it before the
  // start.
  void script(const node::ArchivePolicy& policy);
  // Precondition of these three: the machine has been started.
  [[nodiscard]] const node::ArchiveTarget& target(std::size_t machine) const;
  // For scenarios: only the archive's step of a graceful stop. `done` is lost if the node ends.
  void drain(std::size_t machine, std::function<void()> done);
  // Deletes an object, or flips one of its bits.
  void damage(const std::string& key, bool deletes);

 private:
  struct Bucket;

  World& world_;
  bool faulty_ = true;
  std::unique_ptr<Bucket> bucket_;
};

}  // namespace lockstep::sim
