// The faults that were renamed after release 0.1.0. The former names are still accepted on the
// command line, and faults.jsonl keeps them for the programs that read it.
#pragma once

#include <array>
#include <string_view>

namespace lockstep::chaos {

struct RenamedFault {
  std::string_view name;
  std::string_view former;
};

inline constexpr auto kRenamedFaults = std::to_array<RenamedFault>({
    {"pause", "freeze"},
    {"pause-leader", "freeze-leader"},
    {"kill-paused", "kill-frozen"},
    {"cpu-throttle", "starve"},
    {"aborted-requests", "half-clients"},
    {"partition-inbound", "deaf"},
    {"partition-outbound", "mute"},
    {"link-down", "unplug"},
    {"packet-loss", "loss"},
    {"delayed-messages", "late-messages"},
    {"duplicate-messages", "double-messages"},
    {"bit-rot", "rot"},
    {"add-node", "fourth-node"},
    {"leader-transfer", "hand-over"},
});

// Each function returns its argument if that fault was never renamed.
constexpr std::string_view current_fault_name(std::string_view name) {
  for (const RenamedFault& each : kRenamedFaults)
    if (each.former == name) return each.name;
  return name;
}
constexpr std::string_view former_fault_name(std::string_view name) {
  for (const RenamedFault& each : kRenamedFaults)
    if (each.name == name) return each.former;
  return name;
}

}  // namespace lockstep::chaos
