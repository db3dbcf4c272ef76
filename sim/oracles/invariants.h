// What each invariant demands, in one sentence, and which events usually explain its violation.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace lockstep::sim {

// Failures of a run that no oracle reports.
inline constexpr std::string_view kCrashed = "simulator process crashed";
inline constexpr std::string_view kTimedOut = "run timed out";
inline constexpr std::string_view kNotDeterministic = "not deterministic";

enum class Topic : std::uint8_t {
  election,     // Vote messages and the vote file.
  replication,  // AppendEntries, log files and indexes.
  contact,      // Heartbeats and their loss.
  reads,        // ReadIndex rounds and indexes.
  membership,   // Joins, membership changes and versions.
  storage,      // Disk operations and snapshots.
  database,     // Executed SQL, applied indexes and database files.
  requests,     // Client operations, forwarding and executed SQL.
  liveness,     // The nodes' logs and the latest message of each type.
};

struct Invariant {
  std::string_view rule;  // As in Violation::rule.
  Topic topic;
  std::string_view expected;
};

// The rows of all files named invariants.inc; see sim/CMakeLists.txt.
inline constexpr auto kInvariants = std::to_array<Invariant>({
#include "all_invariants.inc"
});

// Null if there is no such rule.
const Invariant* find_invariant(std::string_view rule);

}  // namespace lockstep::sim
