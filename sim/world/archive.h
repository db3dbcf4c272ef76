// The simulated archive target. If Swarm::archives is set, every node archives to it. Requests are
// slow, fail in outages, and may take effect after they have failed. ArchiveOracle checks the
// stored objects. Otherwise every method does nothing.
#pragma once

#include <cstddef>
#include <memory>

#include "node/common/options.h"

namespace lockstep::sim {

class Machine;
class World;

class SimArchive {
 public:
  explicit SimArchive(World& world);
  ~SimArchive();
  SimArchive(const SimArchive&) = delete;
  SimArchive& operator=(const SimArchive&) = delete;

  // Gives the node of this machine its connection to the target.
  void configure(std::size_t machine, node::NodeOptions& options);
  void set_faulty(bool faulty) { faulty_ = faulty; }
  void after_step(const Machine& machine);
  // Requires that the archive catches up with the leader. Precondition: the faults have ended.
  void finish();

 private:
  class Client;
  struct Bucket;

  World& world_;
  bool faulty_ = true;
  std::unique_ptr<Bucket> bucket_;
};

}  // namespace lockstep::sim
