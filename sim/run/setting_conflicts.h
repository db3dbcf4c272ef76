// The rules that connect the settings of a plan with each other.
#pragma once

#include <optional>
#include <string_view>

#include "sim/world/swarm.h"

namespace lockstep::sim {

struct SettingConflict {
  std::string_view group;  // Of the settings that break the rule.
  std::string_view rule;
};

// The first rule that the swarm breaks, if any.
std::optional<SettingConflict> find_conflict(const Swarm& swarm);

}  // namespace lockstep::sim
