// Connects the nodes of a World to the oracles of page replication.
#include <string>
#include <utility>

#include "node/common/settings.h"
#include "sim/machine/util/turn_watch.h"
#include "sim/world/command_text.h"
#include "sim/world/world.h"
#include "wire/command.h"

namespace lockstep::sim {
namespace {

// Without concurrent mode every rowid must be SQLite's own, so the oracles are told none.
sql::GeneratedKeys keys_for_oracles(const sql::GeneratedKeys& keys, const Swarm& swarm,
                                    const Machine& leader) {
  // A client sees only the last rowid of a statement, and a row that its own transaction removes is
  // never stored. So the leader's report says which rowids plain SQLite tries. Each must be free
  // and must be the one that the client saw. If a rowid of a Hrana transaction differs from
  // SQLite's own, the rowids of all its tables must equal those in the pages of its entry; other
  // tables are compared at the end of the run. Only the rowid of a row that was neither seen nor
  // stored rests on the report. Nothing limits how many rowids are skipped. The oracle for racing
  // programs takes keys only from rows that clients read.
  static_assert(excluded("generated keys in concurrent mode"));
  if (keys.empty() || swarm.concurrent_transactions || swarm.switches_transaction_mode) return keys;
  const auto settings = node::settings_of(leader.node().core().membership());
  return settings && settings->concurrent_transactions ? keys : sql::GeneratedKeys{};
}

}  // namespace

void World::configure_handler(Machine& machine, api::HandlerOptions& options) {
  on_handler_options.emit(machine.number(), options);
}

node::NodeOptions World::observed(std::size_t number, node::NodeOptions options) {
  on_node_options.emit(number, options);
  if (!swarm_.keeps_history) return options;
  // The log holds pages, so the leader reports which requests an entry commits, with their time and
  // settings. The tables and the responses must match these requests, and foreign_keys must be the
  // cluster's. The time must be that of a leader's clock between the request and its response; this
  // is checked for committed Hrana transactions and for generated SQL, whose time may be earlier if
  // it has an idempotency key.
  static_assert(excluded("the requests of a log entry"));
  options.streams.observer = [this, number, next = std::move(options.streams.observer)](
                                 raft::Position at,
                                 const std::vector<sql::ObservedStatement>& observed) {
    const Machine& machine = *machines_[number];
    if (machine.running() && is_of_this_cluster(machine))
      TurnWatch::unwatched([&] {
        std::vector<StreamStatement> statements;
        statements.reserve(observed.size());
        for (const sql::ObservedStatement& each : observed)
          statements.push_back({each.command, keys_for_oracles(each.keys, swarm_, machine)});
        write_oracle_.proposed_by_stream(at, std::move(statements));
      });
    if (next) next(at, observed);
    if (!trace_.enabled()) return;
    std::string text;
    for (const sql::ObservedStatement& each : observed)
      text.append(text.empty() ? "" : "; ").append(wire::first_sql_of(each.command));
    trace_.emit(EventKind::sql, "execute", number,
                {{"index", at.index.value}, {"term", at.term.value}, {"text", text}});
  };
  options.write_observer = [this, number, next = std::move(options.write_observer)](
                               raft::Position at, std::string_view command,
                               const sql::CommandResult& result,
                               const sql::GeneratedKeys& reserved) {
    const Machine& machine = *machines_[number];
    if (trace_.enabled()) {
      TraceFields fields{{"index", at.index.value}, {"term", at.term.value}};
      for (TraceField& field : command_fields(command)) fields.push_back(std::move(field));
      trace_.emit(EventKind::sql, "execute", number, std::move(fields));
    }
    if (machine.running() && is_of_this_cluster(machine))
      TurnWatch::unwatched([&] {
        write_oracle_.proposed(now(), at,
                               {.command = std::string(command),
                                .result = result,
                                .reserved = keys_for_oracles(reserved, swarm_, machine)});
      });
    if (next) next(at, command, result, reserved);
  };
  return options;
}

void World::observe_hash(const Machine& machine) {
  if (const raft::Core& core = machine.node().core(); core.role() == raft::Role::leader)
    write_oracle_.read_clock(now(), core.term(), machine.clock().wall());
  hash_oracle_->after_step(now(), machine.number(), machine.node());
}

}  // namespace lockstep::sim
