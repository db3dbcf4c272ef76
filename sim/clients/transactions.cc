#include "sim/clients/transactions.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

// Takes nothing for a key, so this always fails.
constexpr const char* kFailure = R"j(["INSERT INTO la(k, x) VALUES(NULL, 0)"])j";
constexpr std::uint64_t kTimeless = 1'000'000'000;  // process numbers of those without a time
constexpr const char* kFailureText = "NOT NULL constraint failed: la.k";

struct Step {
  bool appends = false;
  std::size_t table = 0;
  std::int64_t list = 0;
  std::int64_t element = 0;
};

struct Plan {
  std::vector<Step> steps;
  bool fails = false;
  [[nodiscard]] bool only_reads() const {
    for (const Step& step : steps) {
      if (step.appends) return false;
    }
    return true;
  }
};

Plan plan_of(std::int64_t value) {
  Plan plan;
  if (value == 0) {
    for (std::size_t table = 0; table < kListTables.size(); ++table) {
      for (std::int64_t list = 1; list <= kListsEach; ++list) {
        plan.steps.push_back({.table = table, .list = list});
      }
    }
    return plan;
  }
  Rng rng = Rng(static_cast<std::uint64_t>(value)).derive("transaction");
  const bool reads = rng.chance(1, 4);
  for (std::uint64_t count = rng.between(1, kListStepsMax); count > 0; --count) {
    Step step;
    step.appends = rng.chance(1, 2) && !reads;
    step.table = rng.below(kListTables.size());
    step.list = static_cast<std::int64_t>(rng.between(1, kListsEach));
    step.element = value * kListStepsMax + static_cast<std::int64_t>(plan.steps.size());
    plan.steps.push_back(step);
  }
  plan.fails = rng.chance(1, 6) && !plan.only_reads();
  return plan;
}

std::string sql_of(const Step& step) {
  const char* table = kListTables[step.table];
  if (!step.appends) return fmt::format(R"(["{}", {}])", read_list_sql(table, "?"), step.list);
  return fmt::format(R"(["{}", {}, {}])", append_sql(table, "?", "?"), step.list, step.element);
}

// What is wrong with the answer to a transaction that was carried out; and what it saw.
std::optional<std::string> read_results(const Plan& plan, const Answer& answer,
                                        check::ListHistory& lists, check::Transaction& t) {
  const std::size_t expected = plan.steps.size() + (plan.fails ? 1 : 0);
  if (answer.results.size() != expected) {
    return fmt::format("got {} results for {} statements", answer.results.size(), expected);
  }
  for (std::size_t i = 0; i < plan.steps.size(); ++i) {
    const StatementAnswer& result = answer.results[i];
    if (!result.error.empty()) return "expected success, got the error: " + result.error;
    for (const auto& row : result.rows) {
      t.steps[i].seen.push_back(lists.names.of(row.at(0).value_or("")));
    }
  }
  if (!plan.fails || answer.results.back().error == kFailureText) return std::nullopt;
  return fmt::format("expected the last statement to fail with '{}', got '{}'", kFailureText,
                     answer.results.back().error);
}

}  // namespace

std::string read_list_sql(std::string_view table, std::string_view list) {
  return fmt::format("SELECT x FROM {} WHERE k = {} ORDER BY p", table, list);
}

// Generated keys are not in commit order once a transaction has been suspended. The position is
// computed again when the statement is repeated, and the client never sees it.
std::string append_sql(std::string_view table, std::string_view list, std::string_view element) {
  return fmt::format("INSERT INTO {0}(k, x, p) VALUES({1}, {2}, (SELECT count(*) FROM {0}))", table,
                     list, element);
}

std::string transactions_setup() {
  return R"j(["CREATE TABLE IF NOT EXISTS la(id INTEGER PRIMARY KEY, k INTEGER NOT NULL, x INTEGER, p)",
"CREATE TABLE IF NOT EXISTS lb(id INTEGER PRIMARY KEY, k INTEGER NOT NULL, x INTEGER, p)"])j";
}

api::Request transaction_request(const Task& task, Duration timeout, bool unified) {
  const Plan plan = plan_of(task.value);
  std::string body;
  for (const Step& step : plan.steps) body += (body.empty() ? "[" : ",") + sql_of(step);
  if (plan.fails) body += std::string(",") + kFailure;
  const bool query = plan.only_reads() && !unified;
  const auto wait = timeout / milliseconds(1);
  std::string target =
      fmt::format("{}?transaction&raft_index&level={}&timeout={}ms",
                  query ? "/db/query" : "/db/request", check::level_name(task.level), wait);
  if (query) target += fmt::format("&linearizable_timeout={}ms", wait);
  return {.method = "POST",
          .target = std::move(target),
          .headers = {{"content-type", "application/json"}},
          .body = body + "]"};
}

std::optional<std::string> add_transaction(const Observed& seen, Record& record) {
  const Plan plan = plan_of(seen.task.value);
  const Answer& answer = seen.answer;
  check::Transaction t{.process = seen.client,
                       .called = seen.called,
                       .returned = seen.returned,
                       .outcome = answer.outcome};
  for (const Step& step : plan.steps) {
    t.steps.push_back(
        {.appends = step.appends,
         .key = record.lists.names.of(fmt::format("{}{}", kListTables[step.table], step.list)),
         .element = step.appends ? record.lists.names.of(std::to_string(step.element)) : 0,
         .known = false});
  }
  auto& count = record.counts[static_cast<std::size_t>(Act::transaction)];
  if (answer.outcome == check::Outcome::ok) {
    // A replica that has not applied the set-up yet.
    const bool early = plan.only_reads() && seen.task.level <= check::Level::weak &&
                       seen.may_precede_setup && !answer.results.empty() &&
                       answer.results.front().error.starts_with("no such table");
    if (early && excluded("reads before the tables exist")) return std::nullopt;
    if (auto wrong = read_results(plan, answer, record.lists, t)) return wrong;
    for (check::ListStep& step : t.steps) step.known = true;
    if (plan.fails) t.outcome = check::Outcome::fail;
  }
  if (t.outcome == check::Outcome::ok) ++count.ok;
  if (t.outcome == check::Outcome::fail) ++count.failed;
  if (t.outcome == check::Outcome::info) {
    ++count.unknown;
    t.returned = check::kOpen;
  }
  // Levels below linearizable promise some committed past: one order with the others, at any time.
  const bool any_time =
      plan.only_reads() && seen.task.level <= check::Level::weak && !answer.raft_index;
  if (any_time) {
    t.process = kTimeless + record.lists.transactions.size();
    t.called = 0;
    if (t.outcome == check::Outcome::ok) t.returned = check::kAnyTime;
  }
  record.lists.transactions.push_back(std::move(t));
  return std::nullopt;
}

}  // namespace lockstep::sim
