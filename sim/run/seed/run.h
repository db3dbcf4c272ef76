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

// Access to a run from outside its steps, such as after a failed CHECK.
struct LiveRun {
  World* world = nullptr;          // Null before the run and after it.
  std::function<Record()> record;  // What the clients have seen so far. Empty in a soak test.
  std::function<void()> on_end;    // Set by the caller; called last while `world` is valid.
};

// Fills in a LiveRun, which may be null, for the lifetime of this object.
class LiveRunScope {
 public:
  LiveRunScope(LiveRun* live, World& world, std::function<Record()> record);
  ~LiveRunScope();
  LiveRunScope(const LiveRunScope&) = delete;
  LiveRunScope& operator=(const LiveRunScope&) = delete;

 private:
  LiveRun* live_;
};

struct RunOptions {
  unsigned scale = 1;                              // how many times longer faults and clients go on
  Trace::Sink events = {};                         // gets every event, if set
  std::function<void(const Record&)> record = {};  // gets what clients saw, if set, at the end
  std::function<void(World&)> watch = {};          // gets the world, if set, before it starts
  LiveRun* live = nullptr;                         // describes the run while it lasts, if set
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
  bool interrupted = false;  // A signal ended the process; this describes the run up to then.
  std::string diagnosis;     // The failure report, if the run was a replay that collected evidence.
  std::string error;         // Why the output that the options ask for could not be produced.
};

// Deterministic: the same seed and scale give the same report, in any process that has switched on
// the same bugs.
SeedReport run_seed(std::uint64_t seed, const RunOptions& options);
// Once, when the run is over: fills in what these two know.
void complete_report(World& world, Nemesis& nemesis, SeedReport& report);

}  // namespace lockstep::sim
