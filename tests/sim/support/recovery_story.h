// What dramas of going on after a lost quorum share: files that name who goes on.
#pragma once

#include <optional>
#include <vector>

#include "tests/sim/support/storage_drama.h"

namespace lockstep::sim {

class RecoveryStory : public StorageDrama {
 protected:
  raft::Membership members(const std::vector<std::size_t>& machines) {
    raft::Membership named;
    for (const std::size_t each : machines)
      named.put({id(each), world->machine(each).raft_address()});
    return named;
  }
  void stop(const std::vector<std::size_t>& machines) {
    for (const std::size_t each : machines)
      if (runs(each)) world->crash(each, {}, std::nullopt);
  }
  void start(std::size_t machine, const std::optional<raft::Membership>& file) {
    world->recover_with(machine, file);
    world->start_machine(machine);
  }
  // As the host does: the file goes once that is done.
  bool finishes(std::size_t machine) {
    if (!until(
            [&] { return runs(machine) && status(machine).leader && !status(machine).recovering; },
            seconds(20)))
      return false;
    world->recover_with(machine, std::nullopt);
    world->machine(machine).as_step([](node::Node& node) { node.recovery_finished(); });
    return true;
  }
  bool writes(std::int64_t value) {
    return until([&] { return world->leader() && write(*world->leader(), 1, value); }, seconds(20));
  }
};

}  // namespace lockstep::sim
