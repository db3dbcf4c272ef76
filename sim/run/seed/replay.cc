#include "sim/run/seed/replay.h"

#include <fmt/format.h>

#include <string>

#include "api/json/json_response.h"
#include "sim/clients/any_request.h"
#include "sim/judges/differential.h"
#include "sim/run/seed/replayed_reads.h"

namespace lockstep::sim {
namespace {

void judge_answer(World& world, const GivenAnswer& given, const sql::Applied& applied) {
  const AnyRequest asked = any_request(given.act, given.request, seconds(1));
  const auto right =
      api::render({.result = &applied.result, .error = {}, .time = {}, .raft_index = applied.index},
                  asked.render);
  world.violations().judged("response differs from log replay");
  if (right == given.body) return;
  world.violations().report(
      world.now(), "response differs from log replay",
      fmt::format("index {}: {}: {}", applied.index.value, asked.request.body.substr(0, 1'000),
                  difference(given.body, right.value_or("a value that JSON cannot represent"))));
}

}  // namespace

void judge_replay(World& world, const Record& record) {
  sql::DatabaseOptions options = world.swarm().node.database;
  options.seed = 1;
  options.cache_pages = 100;
  const auto fails = [&world](const Error& error) {
    world.violations().report(world.now(), "history could not be checked",
                              "applying the committed log failed: " + error.text);
  };
  Differential database(world.violations(), world.now(), options);
  ReplayedReads reads(world.violations(), world.now(), record.reads);
  const auto& committed = world.raft_oracle().committed();
  for (std::size_t i = 0; i < committed.size(); ++i) {
    const raft::Entry* entry = world.wire_oracle().entry(LogIndex{i + 1}, committed[i].term);
    if (entry == nullptr)
      return fails({Errc::not_found, "no node wrote or sent entry " + std::to_string(i + 1)});
    const auto applied = database.apply(*entry);
    if (!applied) return fails(applied.error());
    reads.judge_after(*entry, database.plain());
    const auto given = record.given.find(i + 1);
    if (given == record.given.end()) continue;
    const auto command = wire::decode_command(entry->payload.view());
    if (!command) return fails(command.error());
    // A strong read has its place in the log, and may see what came after that, too.
    const bool is_write = command->kind != wire::CommandKind::strong_read;
    if (is_write) judge_answer(world, given->second, *applied);
  }
  if (const Status compared = database.compare_rows(); !compared) return fails(compared.error());
  for (std::size_t i = 0; i < world.size(); ++i) {
    if (world.is_lost(i) || !world.machine(i).running()) continue;
    const wire::HashPoint point = world.machine(i).node().newest_hash();
    if (point.index != database.status().applied) continue;
    world.violations().judged("database differs from log replay");
    if (point.hash == database.status().hash) continue;
    world.violations().report(
        world.now(), "database differs from log replay",
        fmt::format("{} at index {}: the database hash is {:016x}, but applying the committed log "
                    "to an empty database gives {:016x}",
                    world.machine(i).name(), point.index.value, point.hash,
                    database.status().hash));
  }
}

}  // namespace lockstep::sim
