#include "sim/clients/interactive/script.h"

#include <fmt/format.h>

#include <utility>

#include "sim/clients/transactions.h"

namespace lockstep::sim {
namespace {

using Statements = std::vector<ScriptStatement>;
using StatementKind = ScriptStatement::Kind;

void add_stream_state(Rng& rng, const Task& task, Statements& out) {
  const std::uint64_t style = rng.below(10);
  if (style == 0) {
    out.push_back({.sql = "CREATE TABLE temp.own(op)", .takes_writer = true});
    out.push_back({.sql = fmt::format("INSERT INTO temp.own VALUES({})", task.value)});
    out.push_back({.kind = StatementKind::check_state,
                   .sql = "SELECT op FROM temp.own",
                   .number = task.value});
  }
  if (style == 1) out.push_back({.sql = "PRAGMA recursive_triggers=1"});
  if (style == 1 || style == 2)
    out.push_back({.kind = StatementKind::check_state,
                   .sql = "PRAGMA recursive_triggers",
                   .number = style == 1 ? 1 : 0});
}

void add_begin(Rng& rng, bool only_reads, Statements& out) {
  const bool is_plain = rng.chance(2, 3);
  const char* const special = only_reads ? "BEGIN TRANSACTION READONLY" : "BEGIN IMMEDIATE";
  out.push_back({.kind = StatementKind::begin,
                 .sql = is_plain ? "BEGIN" : special,
                 .takes_writer = !is_plain && !only_reads});
}

void add_list_steps(Rng& rng, const Task& task, bool only_reads, Statements& out) {
  std::string table;
  std::uint64_t key = 0;
  const auto steps = static_cast<std::int64_t>(rng.between(2, kListStepsMax));
  for (std::int64_t i = 0; i < steps; ++i) {
    // Staying with a list makes a transaction read its own writes, and append to what it has read.
    if (i == 0 || rng.chance(1, 2)) {
      table = kListTables[rng.below(kListTables.size())];
      key = rng.between(1, kListsEach);
    }
    const std::string list = fmt::format("{}{}", table, key);
    if (only_reads || rng.chance(1, 2)) {
      out.push_back({.kind = StatementKind::read_list,
                     .sql = read_list_sql(table, std::to_string(key)),
                     .list = list});
      continue;
    }
    const bool has_savepoint = rng.chance(1, 4);
    const bool is_undone = has_savepoint && rng.chance(2, 3);
    const std::int64_t element = task.value * kListStepsMax + i;
    if (has_savepoint) out.push_back({.sql = "SAVEPOINT s", .takes_writer = true});
    out.push_back({.kind = is_undone ? StatementKind::undone_append : StatementKind::append,
                   .sql = append_sql(table, std::to_string(key), std::to_string(element)),
                   .list = list,
                   .number = element,
                   .takes_writer = true});
    if (has_savepoint) out.push_back({.sql = is_undone ? "ROLLBACK TO s" : "RELEASE s"});
  }
}

// The client computes the new balances, so a lost update changes the total.
void add_bank_steps(Rng& rng, bool only_reads, Statements& out) {
  const auto from = static_cast<std::int64_t>(rng.between(1, kAccounts));
  for (std::int64_t i = 0; i < (only_reads ? kAccounts : 2); ++i) {
    const std::int64_t account = (from + i - 1) % kAccounts + 1;
    out.push_back({.kind = StatementKind::read_balance,
                   .sql = fmt::format("SELECT balance FROM bank WHERE id = {}", account),
                   .account = account});
  }
  if (only_reads) return;
  const auto amount = static_cast<std::int64_t>(rng.between(1, 10));
  for (const auto& [account, change] : {std::pair(from % kAccounts + 1, amount), {from, -amount}})
    out.push_back({.kind = StatementKind::write_balance,
                   .account = account,
                   .number = change,
                   .takes_writer = true});
}

std::vector<ScriptRequest> divide_into_requests(Rng& rng, Statements statements) {
  const bool roams = rng.chance(1, 3);
  const std::uint64_t joined_per_4 = rng.below(4);
  const std::uint64_t pause_max_us = rng.chance(1, 4) ? 30'000 : 1'000;
  std::vector<ScriptRequest> requests;
  for (ScriptStatement& statement : statements) {
    const bool needs_results = statement.kind == StatementKind::write_balance;
    if (requests.empty() || needs_results || !rng.chance(joined_per_4, 4)) {
      ScriptRequest request;
      if (!requests.empty()) {
        request.pause = microseconds(rng.below(pause_max_us));
        request.node_offset = roams ? rng.below(30) : 0;
      }
      requests.push_back(std::move(request));
    }
    requests.back().statements.push_back(std::move(statement));
  }
  return requests;
}

}  // namespace

Script script_of(const Task& task) {
  Rng rng = Rng(task.seed).derive("interactive transaction");
  const bool only_reads = rng.chance(1, 4);
  Statements statements;
  add_stream_state(rng, task, statements);
  add_begin(rng, only_reads, statements);
  if (task.act == Act::interactive_bank)
    add_bank_steps(rng, only_reads, statements);
  else
    add_list_steps(rng, task, only_reads, statements);
  const bool rolls_back = rng.chance(1, 6);
  // Half of a transfer changes the total if the rollback is lost.
  if (rolls_back && statements.back().kind == StatementKind::write_balance) statements.pop_back();
  statements.push_back({.kind = rolls_back ? StatementKind::rollback : StatementKind::commit,
                        .sql = rolls_back ? "ROLLBACK" : "COMMIT"});

  Script script{.requests = divide_into_requests(rng, std::move(statements))};
  script.ignores_first_commit = rng.chance(1, 4);
  const std::size_t at = rng.below(script.requests.size());
  const std::uint64_t mishap = rng.below(50);
  if (mishap == 0) script.requests.resize(at + 1);
  if (mishap == 1) script.requests[at].stalls = true;
  if (mishap == 2) script.requests[at].disconnects = true;
  return script;
}

}  // namespace lockstep::sim
