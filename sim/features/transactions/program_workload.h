// The program workload: in short bursts, several clients run the programs of one family against
// each other (program_families.h). At the end of the run, one more client reads all rows, and
// sim/features/transactions/oracles/program_oracle.h judges the commits.
#pragma once

#include <cstdint>
#include <memory>

#include "base/time.h"

namespace lockstep::sim {

struct Swarm;
class World;

// Whether a seed of a sweep has this workload. `swarm` is that seed's.
bool has_program_workload(std::uint64_t seed, const Swarm& swarm);

class ProgramWorkload {
 public:
  // `world` outlives it.
  explicit ProgramWorkload(World& world);
  ~ProgramWorkload();
  // At most once. The clients send no statement after `until`.
  void start(TimePoint until);

 private:
  class Run;
  World& world_;
  std::unique_ptr<Run> run_;
};

}  // namespace lockstep::sim
