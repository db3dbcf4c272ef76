// One seed, from its drawn swarm to the verdict.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/clients/final/judge.h"
#include "sim/clients/workload.h"
#include "sim/machine/trace.h"
#include "sim/oracles/violation.h"
#include "sim/run/coverage.h"

namespace lockstep::sim {

class Nemesis;
class PlanRecorder;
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
  PlanRecorder* recorder = nullptr;                // writes the run down as a plan, if set
};

// The parts of the user's input that a run did not carry out: a printable line for each, keyed by
// its position in the input.
using Warnings = std::map<std::uint64_t, std::string>;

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
  std::string causes;  // The ledger's latest entries, if the violation is about a missing cause.
  bool interrupted = false;  // A signal ended the process; this describes the run up to then.
  std::string diagnosis;     // The failure report, if the run was a replay that collected evidence.
  std::string error;         // Why the output that the options ask for could not be produced.
  bool is_replay = false;    // The run was that of a plan, and `seed` is its noise.
  // With a recorder: the run as the text of a plan, and the checkpoints of the replayed plan.
  std::string recording;
  std::vector<std::uint16_t> checkpoints;
  Warnings warnings;
  Duration cpu_time{};  // Filled in by a sweep.
};

// A line, after a newline, with all that differs from the defaults, as the settings of a plan.
std::string describe_settings(const Swarm& swarm);

// "seed 7", or "the plan".
std::string run_name(const SeedReport& report);

// Deterministic: the same seed and scale give the same report, in any process that has switched on
// the same bugs.
SeedReport run_seed(std::uint64_t seed, const RunOptions& options);

// The phases that a seed shares with the replay of a plan. After World::start(): forms the cluster
// and its tables. False: not in time, which is legal.
bool form_cluster(World& world);
// After World::heal(), once the clients are idle: the final checks.
void finish_run(World& world, Record& record, bool is_set_up, SeedReport& report);
// Once, when the run is over: fills in what these know.
void complete_report(World& world, SeedReport& report);
void complete_report(World& world, Nemesis& nemesis, SeedReport& report);
void add_recording(const PlanRecorder& recorder, SeedReport& report);

}  // namespace lockstep::sim
