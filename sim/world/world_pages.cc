// Connects the nodes of a World to the oracles of page replication.
#include <string>
#include <utility>

#include "sim/machine/turn_watch.h"
#include "sim/world/world.h"

namespace lockstep::sim {

node::NodeOptions World::observed(std::size_t number, node::NodeOptions options) {
  options.write_observer = [this, number, next = std::move(options.write_observer)](
                               raft::Position at, std::string_view command,
                               const sql::CommandResult& result) {
    const Machine& machine = *machines_[number];
    if (machine.running() && is_of_this_cluster(machine))
      TurnWatch::unwatched([&] {
        write_oracle_.proposed(now(), at, {.command = std::string(command), .result = result});
      });
    if (next) next(at, command, result);
  };
  return options;
}

}  // namespace lockstep::sim
