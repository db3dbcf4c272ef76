#include "sim/world/proposals.h"

#include <cstddef>
#include <utility>

#include "sim/machine/util/turn_watch.h"
#include "sim/world/world.h"

namespace lockstep::sim {

void watch_proposals(World& world, std::function<void(const ProposedWrite&)> listener) {
  if (!world.swarm().keeps_history) return;
  world.on_node_options.listen(
      [&world, listener = std::move(listener)](std::size_t number, node::NodeOptions& options) {
        const auto tell = [&world, listener, number](const ProposedWrite& write) {
          const Machine& machine = world.machine(number);
          if (machine.running() && world.is_of_this_cluster(machine))
            TurnWatch::unwatched([&] { listener(write); });
        };
        options.write_observer = [tell, next = std::move(options.write_observer)](
                                     raft::Position at, std::string_view command,
                                     const auto&... outcome) {
          tell({.at = at, .commands = {command}});
          if (next) next(at, command, outcome...);
        };
        options.streams.observer = [tell, next = std::move(options.streams.observer)](
                                       raft::Position at,
                                       const std::vector<sql::ObservedStatement>& statements) {
          ProposedWrite write{.at = at, .is_of_stream = true, .commands = {}};
          for (const sql::ObservedStatement& each : statements)
            write.commands.emplace_back(each.command);
          tell(write);
          if (next) next(at, statements);
        };
      });
}

}  // namespace lockstep::sim
