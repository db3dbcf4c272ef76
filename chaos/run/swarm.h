// A run: a cluster, clients, faults for a while, then everything is healed, and the record is
// judged. A swarm: run after run, each from the next seed.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "chaos/workload/verdict.h"
#include "sim/check/foreign.h"
#include "sim/plan/plan.h"

namespace lockstep::chaos {

enum class Backend { namespaces, processes, agents, docker };

// Operations a second before the first fault, below which a run could show too little.
inline constexpr std::uint64_t kRateMin = 50;

struct SwarmOptions {
  Backend backend = Backend::namespaces;
  std::uint64_t seed = 1;
  Duration run_length = seconds(15);  // of clients; faults in all but its first and last second
  Duration length{};                  // of all runs together; 0: one run
  std::uint64_t jobs = 1;             // runs at a time; more than one in namespaces only
  std::uint64_t rate = 0;             // operations a second in each run, at most; 0: no limit
  std::string folder = "chaos-out";
  std::string program;                                  // lockstepd
  std::string other_program;                            // a second one, for upgrades; "": none
  std::string bug;                                      // to switch on in it
  std::vector<std::string> faults = {};                 // only these
  std::vector<std::string> nodes = {"n1", "n2", "n3"};  // agents, docker
  std::uint16_t port = 15001;                           // processes: the first of three
  bool rootless = false;  // who started it is not root, whatever he seems to be in the namespaces
  bool null_run = false;  // no fault: a control
  std::optional<check::Foreign> foreign = {};  // is asked about each run that ours find well
  std::optional<sim::Plan> plan = {};          // A plan or scenario, in place of drawn faults.
  std::string plan_file = {};
  bool program_given = false;  // `program` comes from --lockstepd
};

// The nodes that clients use: as many as a plan has, unless the cluster exists already.
inline std::size_t cluster_size(const SwarmOptions& options) {
  const bool is_given = options.backend == Backend::agents || options.backend == Backend::docker;
  return options.plan && !is_given ? options.plan->nodes : options.nodes.size();
}

// The exit code of the worst run.
int run_swarm(const SwarmOptions& options);
// Replays the plan on up to `tries` clusters, until one violates an invariant. Returns the exit
// code of that run, or `inconclusive` if a trigger was missed in every try.
int run_replay(const SwarmOptions& options, std::uint64_t tries);
// One fault after another, each alone in `tries` runs: prints a table, in Markdown, of the reads at
// each level that were stale meanwhile. The exit code of the worst run.
int run_table(const SwarmOptions& options, std::uint64_t tries);
// Judges the history in a run's folder again. The exit code.
int check_folder(const std::string& folder, std::optional<check::Foreign> foreign);

}  // namespace lockstep::chaos
