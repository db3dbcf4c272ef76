// The name of each fault, which is the same in plans, traces and reports, in `lockstep-sim serve`
// and in lockstep-chaos, and the names that earlier releases had for it. Input accepts those, and
// files that programs read keep them.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace lockstep::sim {

// An empty member means that there was no such name, or that it differed only by hyphens.
struct FaultNames {
  std::string_view name;
  std::string_view seed = {};      // The `name` of a seed's `nemesis` event in a JSON trace.
  std::string_view event = {};     // The `type` of its own event in a JSON trace.
  std::string_view chaos = {};     // In faults.jsonl, and a value of --faults.
  std::string_view alias = {};     // A second value of --faults.
  std::string_view scenario = {};  // In a scenario file.
};

std::span<const FaultNames> all_fault_names();
// Returns a row that has only the name if the table has none for it.
FaultNames fault_names(std::string_view name);
// The name of the fault that `given` means in some release, or else `given` itself.
std::string_view current_fault_name(std::string_view given);
// `name` with hyphens, as earlier releases of `lockstep-sim test` and lockstep-chaos read it.
std::string hyphenated(std::string_view name);

}  // namespace lockstep::sim
