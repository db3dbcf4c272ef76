// Joins the journal's entries into one span of time for each fault.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "chaos/nemesis/journal.h"

namespace lockstep::chaos {

struct FaultSpan {
  std::string name;
  std::string where;  // A node, or "all".
  Duration begin{};
  Duration end{};
  std::optional<Duration> effective = {};    // When its effect was observed.
  std::array<std::string, 4> evidence = {};  // By Stage.
};

// The faults of a replay may overlap. One that has no `healed` entry lasts until `healed`.
std::vector<FaultSpan> fault_spans(const std::vector<Entry>& entries, Duration healed);

}  // namespace lockstep::chaos
