// Reduces the faults of a failing application to those that the failure needs. The application's
// decisions cannot be replayed, so each trial runs it again.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/app/app_report.h"

namespace lockstep::sim {

// Runs the application with exactly these faults. Returns nothing once there is no time left.
using FaultTrial = std::function<std::optional<AppRun>(const std::vector<AppFault>& faults)>;

struct ShrunkRun {
  AppRun run;        // It has the signature of the original failure.
  std::string note;  // How far shrinking got, for app_report().
};

ShrunkRun shrink_faults(AppRun failure, const FaultTrial& trial);

}  // namespace lockstep::sim
