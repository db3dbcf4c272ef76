#include "sim/judges/committed_log.h"

#include <algorithm>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include "sim/judges/differential.h"
#include "sim/machine/disk/disk.h"
#include "wire/command.h"

namespace lockstep::sim {
namespace {

std::int64_t integer(const wire::Statement& statement, std::size_t number) {
  if (number >= statement.parameters.size()) return 0;
  const auto* value = std::get_if<std::int64_t>(&statement.parameters[number].value);
  return value == nullptr ? 0 : *value;
}

void set(CommittedLog& log, std::uint64_t index, std::int64_t key, std::int64_t value) {
  log.kv[key] = value;
  log.writes.push_back(
      {.index = index, .key = std::to_string(key), .value = std::to_string(value)});
}

// The statements are those of workload.cc.
void apply(const wire::Statement& statement, std::uint64_t index, CommittedLog& log) {
  const std::string_view sql = statement.sql;
  if (sql.starts_with("INSERT INTO kv")) {
    set(log, index, integer(statement, 0), integer(statement, 1));
  } else if (sql.starts_with("UPDATE kv")) {
    const std::int64_t key = integer(statement, 1);
    const auto found = log.kv.find(key);
    if (found != log.kv.end() && found->second == integer(statement, 2)) {
      set(log, index, key, integer(statement, 0));
    }
  } else if (sql.starts_with("UPDATE counter")) {
    ++log.counters.at(sql.ends_with('2') ? 1 : 0);
  } else if (sql.starts_with("INSERT INTO noise")) {
    log.tags.push_back(integer(statement, 0));
  }
}

constexpr std::string_view kFull = "database or disk is full";

bool lacks_room(const sql::StatementResult& result) {
  const auto* error = std::get_if<sql::SqlError>(&result.outcome);
  return error != nullptr && error->text == kFull;
}

bool has_room(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::command) return true;
  const auto command = wire::decode_command(entry.payload.view());
  return command && is_plenty(command->room);
}

// Those that came to nothing. (Clients of this world send one statement, or a transaction.)
Result<std::set<LogIndex>> without_room(std::span<const raft::Entry> entries,
                                        const sql::DatabaseOptions& options) {
  while (!entries.empty() && has_room(entries.back())) entries = entries.first(entries.size() - 1);
  if (entries.empty()) return std::set<LogIndex>();
  SimDisk disk(Rng(1));
  TRY_ASSIGN(const auto database, sql::Database::open(disk, options));
  std::set<LogIndex> failed;
  constexpr std::size_t kAtOnce = 64;
  while (!entries.empty()) {
    TRY_ASSIGN(const auto applied,
               database->apply(entries.first(std::min(kAtOnce, entries.size()))));
    entries = entries.subspan(applied.size());
    for (const sql::Applied& each : applied)
      if (each.result.error.starts_with(kFull) ||
          std::ranges::any_of(each.result.statements, &lacks_room))
        failed.insert(each.index);
  }
  return failed;
}

}  // namespace

Result<CommittedLog> replay_committed(const RaftOracle& raft, const WireOracle& wire,
                                      const sql::DatabaseOptions* full_disks) {
  std::vector<raft::Entry> entries;
  for (std::size_t i = 0; i < raft.committed().size(); ++i) {
    const LogIndex index{i + 1};
    const raft::Entry* entry = wire.entry(index, raft.committed()[i].term);
    if (entry == nullptr)
      return fail(Errc::not_found, "index " + to_string(index) +
                                       " is committed, but no node wrote or sent that entry");
    entries.push_back(*entry);
  }
  std::set<LogIndex> failed;
  if (full_disks != nullptr) {
    TRY_ASSIGN(failed, without_room(entries, *full_disks));
  }
  CommittedLog log;
  std::set<std::string, std::less<>> keys;
  for (const raft::Entry& entry : entries) {
    if (entry.kind != raft::EntryKind::command || failed.contains(entry.index)) continue;
    TRY_ASSIGN(const wire::Command command, wire::decode_command(entry.payload.view()));
    // What has a key happens once.
    if (!command.key.empty() && !keys.emplace(command.key).second) continue;
    for (const wire::Statement& statement : command.statements)
      apply(statement, entry.index.value, log);
  }
  return log;
}

}  // namespace lockstep::sim
