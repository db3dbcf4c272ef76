#include "sim/oracles/committed_log.h"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <variant>

#include "sim/machine/util/excluded.h"
#include "sim/oracles/differential.h"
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

bool has_error(const sql::CommandResult& result, std::string_view text) {
  return result.error.starts_with(text) ||
         std::ranges::any_of(result.statements, [text](const sql::StatementResult& each) {
           const auto* error = std::get_if<sql::SqlError>(&each.outcome);
           return error != nullptr && error->text.starts_with(text);
         });
}

// Such a request has no effect, because clients send one statement or a transaction. The leader's
// result is believed only if the request has the limit that it names.
bool hit_a_limit(const wire::Command& command, const sql::CommandResult& result) {
  return (!is_plenty(command.room) && has_error(result, "database or disk is full")) ||
         (command.db_timeout > Duration::zero() && has_error(result, "execute timeout"));
}

}  // namespace

Result<CommittedLog> replay_committed(const RaftOracle& raft, const WireOracle& wire,
                                      const WriteOracle& writes) {
  CommittedLog log;
  std::set<std::string, std::less<>> keys;
  for (std::size_t i = 0; i < raft.committed().size(); ++i) {
    const LogIndex index{i + 1};
    const Term term = raft.committed()[i].term;
    if (wire.entry(index, term) == nullptr)
      return fail(Errc::not_found, "index " + to_string(index) +
                                       " is committed, but no node wrote or sent that entry");
    std::uint64_t request = 0;
    for (const ExecutedWrite& write : writes.writes(index, term)) {
      TRY_ASSIGN(const wire::Command command, wire::decode_command(write.command));
      if (hit_a_limit(command, write.result) && excluded("writes that hit a resource limit"))
        continue;
      // What has a key happens once.
      if (!command.key.empty() && !keys.emplace(command.key).second) continue;
      const std::size_t before = log.writes.size();
      for (const wire::Statement& statement : command.statements)
        apply(statement, index.value, log);
      for (std::size_t each = before; each < log.writes.size(); ++each)
        log.writes[each].request = request;
      ++request;
    }
  }
  return log;
}

EntryAt committed_entries(const RaftOracle& raft, const WireOracle& wire) {
  return [&raft, &wire](LogIndex index) -> const raft::Entry* {
    if (index == LogIndex{} || index.value > raft.committed().size()) return nullptr;
    return wire.entry(index, raft.committed()[index.value - 1].term);
  };
}

}  // namespace lockstep::sim
