// A Feature describes one subject of the simulator, such as backups. Every member but the name is
// optional. It keeps the state of a run in World::part(). See sim/README.md.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>
#include "base/rng.h"
#include "base/time.h"
#include "sim/world/instruments/tables.h"

namespace lockstep::sim {

class PlanRecorder;
class PlanSettings;
class World;
enum class Act : std::uint8_t;
struct Record;
struct Swarm;

// Clients that choose their own requests. They may add to World::final_checks.
struct WorkloadRow {
  std::string_view name;  // As in a plan's `workload` step.
  bool (*is_drawn)(std::uint64_t seed, const Swarm&);
  void (*start)(World&, TimePoint until);  // The clients begin no request after `until`.
  std::string_view older_name = {};
};

// See sim/clients/drills/drills.h.
struct DrillRow {
  std::string_view name;   // It is also the setting that selects the drill in a plan.
  std::uint64_t per_1000;  // Of the seeds that are not service seeds.
  std::size_t voters_min;
  void (*configure)(Rng&, Swarm&);
  void (*run)(World&);
};

struct Feature {
  std::string_view name;
  // Whether a report names it among the subjects of a seed.
  bool (*is_subject)(const Swarm&) = nullptr;
  // A seed draws the machines and the faults, and then calls each of these three for all features.
  // The first draws the feature's settings, and the second those that depend on other features.
  void (*draw)(const Rng&, Swarm&) = nullptr;
  void (*adapt)(const Rng&, Swarm&) = nullptr;
  // --soak and --workload skip this one. A feature that makes a service seed ends the drawing.
  void (*extend)(const Rng&, Swarm&) = nullptr;
  // Gives its members of Swarm their names and ranges in a plan.
  void (*declare)(PlanSettings&, Swarm&) = nullptr;
  std::vector<TunableRow> tunables = {};
  std::vector<DefenceRow> defences = {};
  std::vector<WorkloadRow> workloads = {};
  std::vector<DrillRow> drills = {};

  // A run calls the following in this order, up to its first violation.

  // Subscribes its oracles to the signals of a new World. Unit tests and application tests have one
  // too.
  void (*attach)(World&) = nullptr;
  // Schedules faults of its own in a seed. A replay takes them from its plan instead.
  void (*disturb)(World&, PlanRecorder*, TimePoint until) = nullptr;
  // The faults have ended and the cluster has converged, but it still has the seed's limits.
  void (*recovered)(World&) = nullptr;
  // The replicas have equal tables. World::final_checks and the drills follow.
  void (*check)(World&, const Record&) = nullptr;
  // These last checks may replace the database or destroy the cluster.
  void (*finish)(World&) = nullptr;
  // Carries out an operation of a plan that is an alias of the generator (is_generator_alias()).
  void (*perform)(World& world, Act act, std::size_t node) = nullptr;
};

// The list is in sim/features/features.cc.
std::span<const Feature> all_features();

}  // namespace lockstep::sim
