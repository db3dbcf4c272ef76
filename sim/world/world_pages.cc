// Connects the nodes of a World to the oracles of page replication.
#include <string>
#include <utility>

#include "sim/machine/turn_watch.h"
#include "sim/world/command_text.h"
#include "sim/world/world.h"

namespace lockstep::sim {

node::NodeOptions World::observed(std::size_t number, node::NodeOptions options) {
  options.write_observer = [this, number, next = std::move(options.write_observer)](
                               raft::Position at, std::string_view command,
                               const sql::CommandResult& result) {
    const Machine& machine = *machines_[number];
    if (trace_.enabled()) {
      TraceFields fields{{"index", at.index.value}, {"term", at.term.value}};
      for (TraceField& field : command_fields(command)) fields.push_back(std::move(field));
      trace_.emit(EventKind::sql, "execute", number, std::move(fields));
    }
    if (machine.running() && is_of_this_cluster(machine))
      TurnWatch::unwatched([&] {
        write_oracle_.proposed(now(), at, {.command = std::string(command), .result = result});
      });
    if (next) next(at, command, result);
  };
  return options;
}

}  // namespace lockstep::sim
