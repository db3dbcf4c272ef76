#include "sim/clients/final/judge.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>
#include <set>
#include <string>
#include <utility>

#include "sim/check/levels/levels.h"
#include "sim/check/linear/linear.h"
#include "sim/check/txn/isolation.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/committed_log.h"
#include "sim/oracles/differential.h"
#include "sim/oracles/life_oracle.h"

namespace lockstep::sim {
namespace {

check::Limits limits() {
  check::Limits limits;
  limits.steps_max = 20'000'000;
  limits.configurations_max = 500'000;
  limits.minimise_steps_max = 2'000'000;
  return limits;
}

void judge_linear(World& world, const check::History& history) {
  const check::History part = check::exact_part(history, true);
  const auto result = check::check_linear(part, check::Model::cas_register, std::nullopt, limits());
  world.violations().judged("history could not be checked");
  if (!result) {
    world.violations().report(world.now(), "history could not be checked", result.error().text);
    return;
  }
  if (result->verdict != check::Verdict::unknown)
    world.violations().judged("not linearizable", result->operations);
  world.trace().add("linear", static_cast<std::uint64_t>(result->verdict), result->operations);
  if (result->verdict == check::Verdict::valid) return;
  // A search that reaches its limit gives no verdict.
  if (result->verdict == check::Verdict::unknown && excluded("histories too large to check"))
    return;
  world.violations().report(world.now(), "not linearizable",
                            result->failure ? result->failure->words : "");
}

void judge_levels(World& world, const check::History& history, Staleness* staleness) {
  const auto result = check::check_levels(history, std::nullopt);
  if (!result) {
    world.violations().report(world.now(), "history could not be checked", result.error().text);
    return;
  }
  for (std::size_t i = 0; i < 4; ++i) {
    world.violations().judged("history contradicts the committed log", result->counts[i].reads);
    if (staleness == nullptr) continue;
    staleness->reads[i] += result->counts[i].reads;
    staleness->stale[i] += result->counts[i].stale;
  }
  world.trace().add("levels", result->violation_count, result->entries);
  if (result->violations.empty()) return;
  const check::Violation& first = result->violations.front();
  world.violations().report(world.now(), "history contradicts the committed log",
                            std::string(check::fault_name(first.fault)) + ": " + first.words);
}

void judge_isolation(World& world, const check::ListHistory& lists) {
  const check::IsolationResult result = check::check_isolation(lists);
  const auto strict = check::Isolation::strict_serializable;
  const check::Verdict verdict = result.at(strict).verdict;
  world.violations().judged("not strictly serializable", lists.transactions.size());
  world.trace().add("isolation", static_cast<std::uint64_t>(verdict), lists.transactions.size());
  if (verdict != check::Verdict::invalid && result.reason.empty()) return;
  world.violations().report(world.now(), "not strictly serializable",
                            check::describe(result, strict));
}

Result<CommittedLog> committed_log(World& world) {
  world.violations().judged("committed entry never written");
  return replay_committed(world.raft_oracle(), world.wire_oracle(), world.write_oracle());
}

void judge_against_log(World& world, const Tables& tables) {
  const auto log = committed_log(world);
  if (!log) {
    world.violations().report(world.now(), "committed entry never written", log.error().text);
    return;
  }
  std::map<std::int64_t, std::int64_t> kv;
  for (const auto& row : rows_of(tables.kv)) {
    kv[to_integer(row.at(0)).value_or(0)] = to_integer(row.at(1)).value_or(0);
  }
  world.violations().judged("table differs from the log");
  const auto differ = [&world](std::string_view table, const auto& got, const auto& expected) {
    world.violations().report(
        world.now(), "table differs from the log",
        fmt::format("table {}: {}", table,
                    difference(fmt::format("{}", got), fmt::format("{}", expected))));
  };
  if (kv != log->kv) differ("kv", kv, log->kv);
  const auto counter = rows_of(tables.counter);
  bool equal = counter.size() == log->counters.size();
  for (std::size_t i = 0; i < log->counters.size() && equal; ++i)
    equal = to_integer(counter[i].at(1)) == log->counters[i];
  if (!equal) differ("counter", tables.counter, log->counters);
  std::vector<std::int64_t> tags;
  for (const auto& row : rows_of(tables.noise)) tags.push_back(to_integer(row.at(1)).value_or(0));
  if (tags != log->tags) differ("noise", tags, log->tags);
}

// A client that did not wait for its queued write cannot know whether the node has written it.
void judge_queues(World& world, const Record& record, const Tables& tables) {
  std::set<std::int64_t> found;
  for (const auto& row : rows_of(tables.queued)) found.insert(to_integer(row.at(1)).value_or(0));
  for (const auto& [origin, tags] : record.queues) {
    const Machine& machine = world.machine(origin.first);
    for (const auto& [sequence, tag] : tags) {
      if (!world.life_oracle().owes(machine, origin.second, static_cast<std::uint64_t>(sequence)))
        continue;
      world.violations().judged("queued write lost");
      if (!found.contains(tag))
        world.violations().report(
            world.now(), "queued write lost",
            fmt::format("the row with tag {} is missing, although {} accepted it in incarnation {} "
                        "and the queue of that process no longer holds it",
                        tag, machine.name(), origin.second));
    }
  }
}

}  // namespace

void judge_histories(World& world, Record& record, Staleness* staleness) {
  auto log = committed_log(world);
  if (log) {
    if (std::ssize(log->writes) >= kManyCommits) world.trace().count(Sign::register_commits);
    record.history.log = std::move(log->writes);
  } else {
    world.violations().report(world.now(), "committed entry never written", log.error().text);
  }
  judge_linear(world, record.history);
  if (log) judge_levels(world, record.history, staleness);
  judge_isolation(world, record.lists);
}

void judge_tables(World& world, const Record& record, const Tables& tables) {
  audit(record, tables, world.now(), world.violations());
  judge_queues(world, record, tables);
  judge_against_log(world, tables);
}

}  // namespace lockstep::sim
