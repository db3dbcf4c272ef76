// StorageWatch gives the events of a World to the oracles of its disks, and keeps those oracles
// away from files that a fault has corrupted.
#pragma once

#include <optional>
#include "sim/features/storage/log_oracle.h"
#include "sim/features/storage/power_oracle.h"
#include "sim/features/storage/reopen_oracle.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class StorageWatch {
 public:
  explicit StorageWatch(World& world);

  // Null if the nodes archive their logs, and in scripted tests.
  [[nodiscard]] const LogOracle* log_oracle() const { return log_ ? &*log_ : nullptr; }

 private:
  [[nodiscard]] node::NodeOptions options_for_copy(std::size_t machine) const;
  [[nodiscard]] bool may_copy_disk(std::size_t machine) const;
  void opened(Machine& machine);
  void after_step(Machine& machine);
  void sent(Machine& machine, const wire::Frame& frame, Promise promise);

  World& world_;
  PowerOracle power_;
  ReopenOracle reopen_;
  std::optional<LogOracle> log_;
};

}  // namespace lockstep::sim
