// One seed, from its drawn swarm to the verdict.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "sim/clients/workload.h"
#include "sim/judges/violation.h"
#include "sim/machine/trace.h"
#include "sim/run/seed/coverage.h"
#include "sim/run/seed/judge.h"

namespace lockstep::sim {

class Nemesis;
class World;

struct RunOptions {
  unsigned scale = 1;                              // how many times longer faults and clients go on
  Trace::Sink text;                                // every event as text, if set
  std::function<void(const Record&)> record = {};  // gets what clients saw, if set, at the end
  std::function<void(World&)> watch = {};          // gets the world, if set, before it starts
};

struct SeedReport {
  std::uint64_t seed = 0;
  std::uint64_t hash = 0;
  std::uint64_t events = 0;
  std::uint64_t strikes = 0;
  std::uint64_t leaders = 0;
  std::uint64_t entries = 0;  // committed
  Coverage coverage;
  Duration virtual_time{};
  std::string swarm;  // for people
  std::array<Record::Count, kActs> counts{};
  Staleness staleness;
  std::optional<Violation> violation;
};

// Deterministic: the same seed and scale give the same report, in any process that has switched on
// the same bugs.
SeedReport run_seed(std::uint64_t seed, const RunOptions& options);
// Once, when the run is over: fills in what these two know.
void complete_report(World& world, Nemesis& nemesis, SeedReport& report);

}  // namespace lockstep::sim
