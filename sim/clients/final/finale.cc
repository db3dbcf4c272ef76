#include "sim/clients/final/finale.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "sim/clients/answer.h"
#include "sim/clients/client.h"
#include "sim/clients/full_disks.h"
#include "sim/machine/cause_ledger.h"
#include "sim/machine/util/excluded.h"
#include "sim/world/feature.h"

namespace lockstep::sim {
namespace {

constexpr Duration kConvergeBound = seconds(90);
constexpr Duration kWriteBound = seconds(20);
constexpr Duration kAnswerBound = seconds(20);
// The real client sets no `timeout`, so a node waits 30 s for a forwarded request that was lost.
constexpr Duration kDefaultTimeoutAnswerBound = seconds(45);
constexpr Duration kLossyUploadBound = seconds(300);
constexpr Duration kAttempt = seconds(3);
constexpr int kDumpTries = 20;
constexpr std::uint64_t kFinalClient = 900;  // process numbers of the last operations

// Asks until the answer is ok, as a client of its own each time, and records every attempt.
bool insist(World& world, Record& record, Task task) {
  world.violations().judged("no progress");
  const TimePoint end = world.now() + kWriteBound;
  for (std::uint64_t attempt = 0; world.now() < end; ++attempt) {
    const bool writes = task.act == Act::write;
    if (writes) task.value = ++record.last_value;
    const auto called = world.now().time_since_epoch().count();
    auto response =
        world.ask(task.machine, make_request(task, world.swarm().keys, kAttempt, false), kAttempt);
    if (world.violations().any()) {
      add_unanswered(task, kFinalClient + task.machine + attempt * 1'000, called, record);
      return false;
    }
    Exchange exchange{.fate = response ? Fate::answered : Fate::timed_out,
                      .response = response ? std::move(*response) : api::Response{},
                      .start = world.machine(task.machine).starts()};
    Answer answer = read_answer(exchange);
    if (may_have_met_full_disk(world, TimePoint(Duration(called))))
      take_lack_of_room_for_failure(answer);
    const Observed seen{.task = task,
                        .exchange = exchange,
                        .answer = answer,
                        .client = kFinalClient + task.machine + attempt * 1'000,
                        .called = called,
                        .returned = world.now().time_since_epoch().count(),
                        .node = answering_node(exchange, world.machine(task.machine).name()),
                        .keys = world.swarm().keys};
    world.violations().judged("unexpected response");
    if (const auto wrong = add_to_record(seen, record)) {
      world.violations().report(world.now(), "unexpected response", *wrong);
      return false;
    }
    if (answer.outcome == check::Outcome::ok) return true;
    world.run_for(milliseconds(100));
  }
  world.violations().report(
      world.now(), "no progress",
      fmt::format("operation '{}' kept failing on {} for {} s after all faults were healed: {}",
                  act_name(task.act), world.machine(task.machine).name(), kWriteBound / seconds(1),
                  world.progress_text()));
  return false;
}

bool last_writes(World& world, Record& record) {
  for (std::size_t i = 0; i < world.size(); ++i) {
    if (world.is_lost(i)) continue;
    const auto key = static_cast<std::int64_t>(i % world.swarm().keys + 1);
    const bool done = insist(world, record, {.act = Act::write, .key = key, .machine = i}) &&
                      insist(world, record, {.act = Act::increment, .machine = i});
    if (!done) return false;
  }
  return true;
}

bool last_reads(World& world, Record& record) {
  for (std::size_t i = 0; i < world.size(); ++i) {
    if (world.is_lost(i)) continue;
    const auto level = i % 2 == 0 ? check::Level::strong : check::Level::linearizable;
    for (std::size_t key = 1; key <= world.swarm().keys; ++key) {
      const Task task{
          .act = Act::read, .level = level, .key = static_cast<std::int64_t>(key), .machine = i};
      if (!insist(world, record, task)) return false;
    }
    if (!insist(world, record, {.act = Act::read_many, .level = level, .machine = i})) return false;
    if (!world.swarm().has_lists()) continue;
    if (!insist(world, record, {.act = Act::transaction, .level = level, .machine = i}))
      return false;
  }
  return true;
}

// The first table in which they differ, from a little before the difference on.
std::string first_difference(const Tables& a, const Tables& b) {
  const std::array<std::tuple<const char*, const std::string*, const std::string*>, 5> tables = {{
      {"kv", &a.kv, &b.kv},
      {"counter", &a.counter, &b.counter},
      {"bank", &a.bank, &b.bank},
      {"noise", &a.noise, &b.noise},
      {"queued", &a.queued, &b.queued},
  }};
  for (const auto& [name, left, right] : tables) {
    if (*left == *right) continue;
    std::size_t at = 0;
    while (at < left->size() && at < right->size() && (*left)[at] == (*right)[at]) ++at;
    const std::size_t from = at < 60 ? 0 : at - 60;
    return fmt::format("table {} has ...{}... versus ...{}...", name, left->substr(from, 120),
                       right->substr(from, 120));
  }
  return "equal";
}

// The tables of every machine that is left, read at none.
struct Dumps {
  std::vector<std::pair<std::string, Tables>> by_name;
  std::optional<std::string> silent;  // a machine that did not answer
};

Dumps dump_all(World& world) {
  Dumps dumps;
  for (std::size_t i = 0; i < world.size(); ++i) {
    if (world.is_lost(i)) continue;
    const std::string& name = world.machine(i).name();
    auto tables = read_tables(world, i);
    if (!tables) {
      dumps.silent = name;
      return dumps;
    }
    dumps.by_name.emplace_back(name, std::move(*tables));
  }
  return dumps;
}

// Empty unless a node runs on every machine that is left: the answer of a moment ago may have been
// the last one of a node that found its database rotten.
std::vector<LogIndex> all_applied(World& world) {
  std::vector<LogIndex> applied;
  for (std::size_t i = 0; i < world.size(); ++i) {
    if (world.is_lost(i)) continue;
    if (!world.machine(i).running()) return {};
    applied.push_back(world.machine(i).node().applied());
  }
  return applied;
}

std::optional<Tables> compare_tables(World& world) {
  // A request whose client has given up may still be on its way and be executed between two dumps;
  // only dumps of one and the same index can be compared.
  for (int tries = 0; tries < kDumpTries; ++tries) {
    if (!converge(world, kConvergeBound)) return std::nullopt;
    const auto before = all_applied(world);
    const std::uint64_t starts = world.starts();
    Dumps dumps = dump_all(world);
    if (world.violations().any()) return std::nullopt;
    // Legal: it has just found its database rotten, and is repairing it, or has done so.
    const bool restarted = !world.converged() || world.starts() != starts;
    if (dumps.silent && restarted) continue;
    if (dumps.silent) {
      world.violations().report(world.now(), "no progress",
                                *dumps.silent + " does not respond to a read at level none");
      return std::nullopt;
    }
    if (all_applied(world) != before) continue;
    // Or it was committed just now, and is applied nowhere yet.
    if (before.front().value < world.raft_oracle().committed().size()) continue;
    const auto& [first_name, first] = dumps.by_name.front();
    for (const auto& [name, tables] : dumps.by_name) {
      world.violations().judged("replicas differ");
      if (tables == first) continue;
      world.violations().report(
          world.now(), "replicas differ",
          fmt::format("{} and {}: {}", first_name, name, first_difference(first, tables)));
      return std::nullopt;
    }
    return first;
  }
  world.violations().report(world.now(), "no progress",
                            "the applied indexes kept changing after the clients had stopped");
  return std::nullopt;
}

// A leader that remembers few request IDs takes an overtaken request for a duplicate, also after
// the faults have ended. An upload has many requests under way, and each such loss costs a timeout.
bool still_discards_requests(World& world) {
  const auto is_recent = [&world](const CauseLedger::Entry& entry) {
    return entry.cause == CauseKind::late_message && entry.until + kAnswerBound >= world.now();
  };
  return world.swarm().tunables.contains("seen_request_ids") &&
         std::ranges::any_of(world.trace().causes().entries(), is_recent) &&
         excluded("uploads whose chunks are taken for duplicates");
}

}  // namespace

void check_all_answered(World& world) {
  world.violations().judged("request never answered");
  const auto overdue_after = [&world](Duration bound) {
    for (Duration waited{}; waited <= bound && world.clients().overdue(waited);
         waited += seconds(1))
      world.run_for(seconds(1));
    return world.clients().overdue(bound);
  };
  std::optional<std::string> late = overdue_after(kAnswerBound);
  if (late && late->starts_with("/v3/pipeline on "))
    late = overdue_after(kDefaultTimeoutAnswerBound);
  for (const TimePoint end = world.now() + kLossyUploadBound;
       late && late->starts_with("/db/load") && world.now() < end && still_discards_requests(world);
       late = world.clients().overdue(kAnswerBound))
    world.run_for(seconds(1));
  if (late) world.violations().report(world.now(), "request never answered", *late);
}

bool converge(World& world, Duration bound) {
  world.violations().judged("no progress");
  if (world.run_until([&world] { return world.converged(); }, bound)) return true;
  if (world.repeat_missed_recovery()) return converge(world, bound);
  world.violations().report(world.now(), "no progress",
                            fmt::format("the cluster did not converge within {} s: {}",
                                        bound / seconds(1), world.progress_text()));
  return false;
}

namespace {

bool insist_on_setup(World& world, Duration bound, Duration timeout, const api::Request& request) {
  const TimePoint end = world.now() + bound;
  for (std::size_t attempt = 0; world.now() < end && !world.violations().any(); ++attempt) {
    const std::size_t machine = world.leader().value_or(attempt % world.size());
    auto response = world.ask(machine, request, timeout);
    if (response) {
      const Answer answer = read_answer({.fate = Fate::answered, .response = std::move(*response)});
      bool all = answer.outcome == check::Outcome::ok && !answer.results.empty();
      for (const StatementAnswer& each : answer.results) all = all && each.error.empty();
      if (all) return true;
    }
    world.run_for(milliseconds(100));
  }
  return false;
}

}  // namespace

bool set_up(World& world, Duration bound, Duration timeout) {
  const std::size_t ballast = world.swarm().ballast_bytes;
  return insist_on_setup(world, bound, timeout, setup_request()) &&
         (ballast == 0 || insist_on_setup(world, bound, timeout, ballast_request(ballast))) &&
         (!world.swarm().draws(Act::any) ||
          insist_on_setup(world, bound, timeout, any_setup_request())) &&
         (!world.swarm().has_lists() ||
          insist_on_setup(world, bound, timeout, transactions_request()));
}

std::optional<Tables> read_tables(World& world, std::size_t machine) {
  Tables tables;
  const std::array<std::pair<const char*, std::string*>, 5> wanted = {{
      {"SELECT k, v FROM kv ORDER BY k", &tables.kv},
      {"SELECT id, n FROM counter ORDER BY id", &tables.counter},
      {"SELECT id, balance FROM bank ORDER BY id", &tables.bank},
      {"SELECT id, tag, s, r, hex(b), t, p FROM noise ORDER BY id", &tables.noise},
      {"SELECT id, tag FROM queued ORDER BY id", &tables.queued},
  }};
  for (const auto& [sql, body] : wanted) {
    auto response = world.ask(machine, dump_request(sql, check::Level::none), kConvergeBound);
    if (!response || response->status != 200) return std::nullopt;
    *body = std::move(response->body);
  }
  return tables;
}

void run_finale(World& world, Record& record, bool is_set_up) {
  if (!converge(world, kConvergeBound)) return;
  if (!is_set_up && !set_up(world, kConvergeBound, kWriteBound)) {
    world.violations().report(
        world.now(), "no progress",
        "the workload's tables could not be created after all faults were healed");
    return;
  }
  if (!last_writes(world, record)) return;
  if (!last_reads(world, record)) return;
  if (!converge(world, kConvergeBound)) return;
  check_all_answered(world);
  if (!world.run_until([&world] { return world.neighbours_are_well(); }, kAnswerBound))
    world.violations().report(
        world.now(), "no progress",
        "the second cluster does not serve requests after all faults were healed");
  if (world.violations().any()) return;
  const auto tables = compare_tables(world);
  if (tables) judge_tables(world, record, *tables);
  for (const Feature& feature : all_features())
    if (feature.check != nullptr && !world.violations().any()) feature.check(world, record);
}

}  // namespace lockstep::sim
