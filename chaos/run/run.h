// One run of a swarm, in a process of its own, and what it tells the one that started it.
#pragma once

#include <sys/types.h>

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "chaos/nemesis/journal.h"
#include "chaos/run/swarm.h"
#include "chaos/workload/verdict.h"

namespace lockstep::chaos {

// What Summary::recovery should not exceed.
inline constexpr Duration kRecoveryBar = seconds(2);
// A run stops waiting for throughput to recover after this time.
inline constexpr Duration kRecoveryPatience = seconds(10);

struct Summary {
  Verdict verdict = {};
  std::map<std::string, FaultCount> faults = {};
  Staleness staleness = {};
  std::uint64_t operations = 0;
  std::uint64_t unknown = 0;
  std::uint64_t rate_before = 0;  // successes a second before the first fault
  std::uint64_t rate_during = 0;
  Duration used{};  // for so long clients were at work
  // From the healing of the last fault until clients had half of rate_before again, or were waited
  // for no longer. Zero: not measured.
  Duration recovery{};
  // Of a plan: a line for each fault that the cluster had to omit or change.
  std::vector<std::string> limitations = {};
};

// Breaks a cluster and judges. Everything is written to `folder`, which is there: faults.jsonl,
// history.jsonl, summary, and the nodes' logs; if a promise was broken, their data as well.
// Precondition for Backend::namespaces: run_isolated().
Summary run_once(const SwarmOptions& options, std::uint64_t seed, const std::string& folder);

// The same in a process of its own, isolated if the backend needs it, which leaves nothing behind
// but the folder; that is made anew.
Summary run_apart(const SwarmOptions& options, std::uint64_t seed, const std::string& folder);
// Does not wait for its end, after which load_summary() tells what came of it: a child of this
// process. Precondition: no thread but this one. Errc::io: there is no run.
Result<pid_t> start_apart(const SwarmOptions& options, std::uint64_t seed,
                          const std::string& folder);

// The shell command that repeats one run with the same cluster, binary and faults.
std::string replay_command(const SwarmOptions& options, std::uint64_t seed);

void save(const Summary& summary, const std::string& path);
// infrastructure: there is none, for the run ended before its time.
Summary load_summary(const std::string& path);

}  // namespace lockstep::chaos
