#include "sim/features/claims/ledger.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace lockstep::sim::claims {
namespace {

constexpr std::string_view kTimeAndToken =
    "CAST(round((julianday('now') - 2440587.5) * 86400000) AS INTEGER), random()";

std::string sql_of_operation(const Transaction& transaction, std::size_t part) {
  const Operation& operation = transaction.operations[part];
  const std::string values =
      fmt::format("VALUES({}, {}, {}){}", transaction.number, part, kTimeAndToken,
                  operation.shows ? " RETURNING at, token" : "");
  switch (operation.kind) {
    case Operation::Kind::insert:
      return "INSERT INTO cl_rows(txn, part, at, token) " + values;
    case Operation::Kind::note:
      return "INSERT OR REPLACE INTO cl_notes " + values;
    case Operation::Kind::set:
      return fmt::format("UPDATE cl_cells SET value = {} WHERE cell = {}", operation.value,
                         transaction.cell);
    case Operation::Kind::poll:
      return fmt::format("SELECT count(*), coalesce(sum(txn), 0) FROM cl_rows WHERE txn <> {}",
                         transaction.number);
    case Operation::Kind::setting:
      return fmt::format("PRAGMA {} = {}", kLedgerPragma, operation.value);
    case Operation::Kind::padding:
      return "SELECT 1 WHERE ?1 = ?2 AND ?3 = ?4";
  }
  std::unreachable();
}

}  // namespace

Instant instant_of(const World& world) {
  return {world.now(), LogIndex{world.raft_oracle().committed().size()}};
}

bool Transaction::adds_rows() const {
  return std::ranges::any_of(operations, &Operation::adds_row);
}

bool Transaction::only_polls() const {
  return std::ranges::all_of(
      operations, [](const Operation& each) { return each.kind == Operation::Kind::poll; });
}

std::vector<std::string> Transaction::statements() const {
  std::vector<std::string> all = {form == Form::deferred    ? "BEGIN"
                                  : form == Form::savepoint ? "SAVEPOINT outermost"
                                  : form == Form::exclusive ? "BEGIN EXCLUSIVE"
                                                            : "BEGIN IMMEDIATE"};
  for (std::size_t part = 0; part < operations.size(); ++part)
    all.push_back(sql_of_operation(*this, part));
  all.emplace_back(form == Form::savepoint ? "RELEASE outermost" : "COMMIT");
  for (std::string& each : all) each += fmt::format(" {}{} */", kLedgerTag, number);
  return all;
}

std::string Transaction::text() const {
  const std::vector<std::string> all = statements();
  if (form == Form::single_write) return all[1];
  return fmt::to_string(fmt::join(all, "; "));
}

// The manual counts the bytes of the SQL and of each text or blob, and 8 for any other argument
// (docs/reference/failed-transactions.md#the-size-of-a-transaction). JSON makes both long ones
// larger.
std::vector<client::Value> Transaction::padding(std::size_t part) const {
  using Type = client::Value::Type;
  constexpr std::size_t kLimit = 1U << 20U;
  constexpr std::size_t kBlobBytes = 100'000;
  constexpr std::size_t kShortArgumentBytes = 16;
  std::vector<std::string> counted = statements();
  if (size == Size::beyond_limit) counted.resize(part + 2);
  // Only the client counts a deferred BEGIN.
  if (size == Size::beyond_limit && form == Form::deferred) counted.front().clear();
  std::size_t left = kLimit + (size == Size::beyond_limit ? 1 : 0);
  for (const std::string& sql : counted) left -= sql.size();
  return {{Type::text, '"' + std::string(left - kBlobBytes - kShortArgumentBytes - 1, 'w')},
          {Type::blob, std::string(kBlobBytes, 'b')},
          {Type::integer, "1234567890123"},
          {}};
}

Commits commits_in_log(const World& world) {
  Commits commits;
  LogIndex index;
  for (const auto& entry : world.raft_oracle().committed()) {
    index = index.next();
    for (const ExecutedWrite& write : world.write_oracle().writes(index, entry.term))
      if (const std::size_t at = write.command.find(kLedgerTag); at != std::string::npos)
        commits.emplace(std::stoul(write.command.substr(at + kLedgerTag.size(), 10)),
                        raft::Position{.index = index, .term = entry.term});
  }
  return commits;
}

}  // namespace lockstep::sim::claims
