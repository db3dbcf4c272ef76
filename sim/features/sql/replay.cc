#include "sim/features/sql/replay.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <string>

#include "api/json/json_request.h"
#include "api/json/json_response.h"
#include "sim/clients/any_request.h"
#include "sim/features/changes/changes.h"
#include "sim/features/sql/replayed_reads.h"
#include "sim/oracles/committed_log.h"
#include "sim/oracles/differential.h"

namespace lockstep::sim {
namespace {

bool has_statements_of(const wire::Command& command, const AnyRequest& asked) {
  const auto bytes = api::parse_statements(asked.request.body, {});
  if (!bytes) return true;
  return std::ranges::equal(command.statements, wire::decode_command(*bytes).value().statements, {},
                            &wire::Statement::sql, &wire::Statement::sql);
}

// The response must be the result of a request with the same statements in the entry it names.
void judge_answer(World& world, const GivenAnswer& given, LogIndex index,
                  std::span<const ExecutedWrite> writes) {
  const AnyRequest& asked = given.asked;
  std::string right = "no response, because the entry does not hold this request";
  for (const ExecutedWrite& write : writes) {
    const wire::Command command = wire::decode_command(write.command).value();
    if (!has_statements_of(command, asked)) continue;
    // A strong read has its place in the log, and may see what came after that, too.
    if (command.kind == wire::CommandKind::strong_read) return;
    right = api::render({.result = &write.result, .error = {}, .time = {}, .raft_index = index},
                        asked.render)
                .value_or("a value that JSON cannot represent");
    if (right != given.body) continue;
    world.write_oracle().judge_time(fmt::format("index {}: {}", index.value, asked.request.body),
                                    command.stamp, given.sent, given.received);
    break;
  }
  world.violations().judged("response differs from log replay");
  if (right == given.body) return;
  world.violations().report(
      world.now(), "response differs from log replay",
      fmt::format("index {}: {}: {}", index.value, asked.request.body.substr(0, 1'000),
                  difference(given.body, right)));
}

// Plain SQLite runs a request with the setting that the leader has given it.
void judge_foreign_keys(World& world, LogIndex index, std::span<const ExecutedWrite> writes) {
  const bool expected = world.swarm().node.database.foreign_keys;
  for (const ExecutedWrite& write : writes) {
    if (write.is_of_stream) continue;
    if (wire::decode_command(write.command).value().foreign_keys.value_or(false) != expected)
      world.violations().report(
          world.now(), "write result differs from plain SQLite",
          fmt::format("index {}: a request ran with foreign_keys = {}, but the cluster was created "
                      "with {}",
                      index.value, !expected, expected));
  }
}

struct StreamKeys {
  explicit StreamKeys(World& /*world*/) {}
  bool are_expected = false;
};

}  // namespace

void expect_keys_on_streams(World& world) {
  world.part<StreamKeys>().are_expected = true;
}

void judge_replay(World& world, const Record& record) {
  sql::DatabaseOptions options = world.swarm().node.database;
  options.seed = 1;
  options.cache_pages = 100;
  const auto fails = [&world](const Error& error) {
    world.violations().report(world.now(), "history could not be checked",
                              "applying the committed log failed: " + error.text);
  };
  Differential database(world.violations(), world.now(), options);
  database.locate_with(committed_entries(world.raft_oracle(), world.wire_oracle()),
                       world.write_oracle());
  if (world.part<StreamKeys>().are_expected) database.expect_keys_on_streams();
  ReplayedReads reads(world.violations(), world.now(), record.reads);
  const auto& committed = world.raft_oracle().committed();
  for (std::size_t i = 0; i < committed.size(); ++i) {
    const raft::Entry* entry = world.wire_oracle().entry(LogIndex{i + 1}, committed[i].term);
    if (entry == nullptr)
      return fails({Errc::not_found, "no node wrote or sent entry " + std::to_string(i + 1)});
    const auto writes = world.write_oracle().writes(entry->index, entry->term);
    judge_foreign_keys(world, entry->index, writes);
    if (const Status applied = database.apply(*entry, writes); !applied)
      return fails(applied.error());
    reads.judge_after(entry->index, writes, database.plain());
    if (changes_of(world) != nullptr)
      changes_of(world)->oracle().judge_entry(world.now(), *entry,
                                              [&database] { return database.file().value(); });
    for (auto [given, end] = record.given.equal_range(i + 1); given != end; ++given)
      judge_answer(world, given->second, entry->index, writes);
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
