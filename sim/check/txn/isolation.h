// Which isolation levels a history of transactions over lists keeps: strict serializability and the
// weaker ones. Near-linear in the history's size.
//
// Exact for the two strongest that need no sessions: a history is found invalid if and only if no
// order of its transactions explains it (tests/check/isolation_test.cc tries all orders).
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "sim/check/linear/linear.h"
#include "sim/check/txn/anomalies.h"
#include "sim/check/txn/list_rules.h"
#include "sim/check/txn/lists.h"

namespace lockstep::check {

struct IsolationResult {
  struct Level {
    // unknown: nothing depends on anything, so that any level would do, or see `reason`.
    Verdict verdict = Verdict::unknown;
    std::vector<Finding> findings;  // that the level forbids
  };
  std::array<Level, kIsolations> levels;
  std::string reason;  // why nothing can be said of any level; else ""

  [[nodiscard]] const Level& at(Isolation isolation) const {
    return levels[static_cast<std::size_t>(isolation)];
  }
};

IsolationResult check_isolation(const ListHistory& history);

// Lines for people: a verdict for each level, then what the chosen one forbids.
std::string describe(const IsolationResult& result, Isolation isolation);

}  // namespace lockstep::check
