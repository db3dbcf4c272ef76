// Reduces the faults of a failing application, and the switches between its clients, to those that
// the failure needs. The application's decisions cannot be replayed, so each trial runs it again.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/apptest/app/app_report.h"

namespace lockstep::sim {

// Runs the application with exactly these faults, in this order. Without an order, it runs as the
// original run did. Returns nothing once there is no time left.
using FaultTrial = std::function<std::optional<AppRun>(const std::vector<ClientFault>& faults,
                                                       const std::optional<Order>& order)>;

struct ShrunkRun {
  AppRun run;  // It has the signature of the original failure.
  ShrinkNotes notes;
};

ShrunkRun shrink_faults(AppRun failure, const FaultTrial& trial);

}  // namespace lockstep::sim
