#include "sim/oracles/write_oracle.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/oracles/plain_sqlite.h"
#include "wire/command.h"

namespace lockstep::sim {

void judge_content(Violations& violations, TimePoint now, const raft::Entry& entry) {
  const auto report = [&](PlacedRule rule, std::string_view what) {
    violations.report(
        now, rule,
        fmt::format("entry {} (term {}) holds {}", entry.index.value, entry.term.value, what));
  };
  violations.judged("SQL statement in the log");
  if (entry.kind == raft::EntryKind::command)
    report("SQL statement in the log", "a request, which replicas would have to execute");
  violations.judged("rolled-back row in the log");
  if (entry.payload.view().contains(kRolledBackText))
    report("rolled-back row in the log", "a row of a transaction that was rolled back");
}

void WriteOracle::proposed(TimePoint now, raft::Position at, ExecutedWrite write) {
  if (const auto command = wire::decode_command(write.command)) {
    WallTime& latest = stamps_.try_emplace(at.term, command->stamp).first->second;
    violations_.judged("entry timestamp decreased");
    if (command->stamp < latest)
      violations_.report(
          now, "entry timestamp decreased",
          fmt::format("a request of entry {} (term {}) is stamped {} ms before the previous one",
                      at.index.value, at.term.value, latest.unix_ms - command->stamp.unix_ms));
    latest = command->stamp;
  }
  batches_[{at.index, at.term}].push_back(std::move(write));
}

std::size_t WriteOracle::omitted_commits(raft::Position at, std::size_t position) const {
  const auto found = omitted_.find({at.index, at.term, position});
  return found == omitted_.end() ? 0 : found->second;
}

void WriteOracle::proposed_by_stream(raft::Position at, std::vector<StreamStatement> statements) {
  const auto is_of_workload = [](const StreamStatement& each) {
    return wire::first_sql_of(each.command).contains(kHranaPrefix);
  };
  const auto omit = [&] { ++omitted_[{at.index, at.term, writes(at.index, at.term).size()}]; };
  if (std::ranges::any_of(statements, is_of_workload)) {
    proposals_.push_back({at, std::move(statements)});
    return omit();
  }
  // These concern only the stream's own connection, and a replay has one connection for all.
  std::erase_if(statements, [](const StreamStatement& each) {
    const std::string_view sql = wire::first_sql_of(each.command);
    return sql.starts_with("PRAGMA") || sql.contains(" temp.");
  });
  if (statements.empty()) return omit();
  wire::CommandWriter joined(wire::CommandKind::request, false, false, {});
  for (const StreamStatement& each : statements) joined.statement(wire::first_sql_of(each.command));
  batches_[{at.index, at.term}].push_back({.command = joined.take(),
                                           .result = {},
                                           .is_of_stream = true,
                                           .statements = std::move(statements)});
}

void WriteOracle::judge_time(std::string_view what, WallTime stamp, TimePoint from,
                             TimePoint to) const {
  violations_.judged("write has a wrong time");
  if (const std::string wrong = clocks_.objection(stamp, from, to); !wrong.empty())
    violations_.report(to, "write has a wrong time", fmt::format("{:.300} {}", what, wrong));
}

std::span<const ExecutedWrite> WriteOracle::writes(LogIndex index, Term term) const {
  const auto found = batches_.find({index, term});
  if (found == batches_.end()) return {};
  return found->second;
}

}  // namespace lockstep::sim
