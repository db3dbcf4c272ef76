#include "sim/features/admin/statistics_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/instruments.h"
#include "base/text/json_string.h"
#include "sim/features/admin/probe.h"
#include "sim/machine/cause_ledger.h"
#include "sql/statistics/statistics.h"

namespace lockstep::sim {
namespace {

constexpr Rule kStatisticsRule{"status page is wrong"};
// The manual's limit, unless the seed has another.
constexpr Tunable<std::size_t> kDocumentedStatementsMax{"statement_statistics_max", 1000};
constexpr std::uint64_t kStepsPerInspection = 500;
constexpr Duration kDrillTimeout = seconds(5);
constexpr Duration kDrillIdleTime = milliseconds(20);

// Whether the text has a string, a blob, a number or a comment outside its quoted names.
bool shows_literal(std::string_view sql) {
  bool is_in_word = false;
  for (std::size_t at = 0; at < sql.size(); ++at) {
    const auto c = static_cast<unsigned char>(sql[at]);
    if (c == '"' || c == '`' || c == '[') {
      at = sql.find(c == '[' ? ']' : sql[at], at + 1);
      if (at == std::string_view::npos) return true;
    } else if (c == '\'' || (std::isdigit(c) != 0 && !is_in_word) ||
               sql.substr(at).starts_with("--") || sql.substr(at).starts_with("/*")) {
      return true;
    }
    is_in_word = std::isalnum(c) != 0 || c == '_' || c == '$' || c >= 0x80;
  }
  return false;
}

// A transaction's figures appear when it ends, so they can include time from before a reset. The
// writer's time is therefore compared with `uptime`, and not with the age of the figures.
std::string problem_of(const sql::StatementStatistics& statistics, Duration uptime) {
  if (statistics.entries().size() > kDocumentedStatementsMax())
    return fmt::format("they have {} entries, but the limit is {}", statistics.entries().size(),
                       kDocumentedStatementsMax());
  Duration writer_time{};
  for (const auto& [id, entry] : statistics.entries()) {
    if (shows_literal(entry.shape->text)) return "they show a value: " + entry.shape->text;
    writer_time += entry.figures.writer_time;
  }
  if (writer_time <= uptime) return "";
  return fmt::format("the writer was held for {} ns of {} ns", writer_time.count(), uptime.count());
}

void judge_statistics(World& world, const std::string& node, const std::string& problem) {
  world.violations().judged(kStatisticsRule);
  if (problem.empty()) return;
  world.violations().report(world.now(), kStatisticsRule,
                            fmt::format("the statement statistics of {}: {}", node, problem));
}

// Knows for how long each node has kept statistics. It must exist before the first reset.
class Uptimes {
 public:
  explicit Uptimes(World& world) {
    for (std::size_t i = 0; i < world.size(); ++i)
      if (const Machine& machine = world.machine(i); machine.running()) note_start(machine);
    world.on_open.listen([this](const Machine& machine) { note_start(machine); });
  }

  [[nodiscard]] Duration of(const Machine& machine) {
    // A run without a history does not report its starts.
    if (!started_.contains(machine.number())) note_start(machine);
    return machine.clock().now() - started_.at(machine.number());
  }

 private:
  void note_start(const Machine& machine) {
    started_[machine.number()] = machine.clock().now() - machine.node().statistics().age();
  }

  std::map<std::size_t, TimePoint> started_;
};

void inspect_statistics(World& world, std::size_t number) {
  const Machine& machine = world.machine(number);
  if (!machine.running()) return;
  const Duration uptime = world.part<Uptimes>().of(machine);
  judge_statistics(world, machine.name(), problem_of(machine.node().statistics(), uptime));
}

bool has_succeeded(const std::optional<api::Response>& response) {
  return response && response->status == 200 && !response->body.contains("\"error\"");
}

class StatisticsDrill {
 public:
  StatisticsDrill(World& world, Rng rng, std::size_t leader, std::size_t via)
      : world_(world),
        rng_(rng),
        leader_(leader),
        via_(via),
        starts_(world.starts()),
        leaders_(world.raft_oracle().leaders().size()) {}

  void run() {
    if (!expect_success(ask(via_, post("/db/execute", "CREATE TABLE top_drill(n, t)")))) return;
    if (insert_at_once() && read_slowly()) idle_in_transaction();
  }

 private:
  struct Expected {
    std::string sql;
    std::uint64_t calls = 0;
    std::uint64_t rows = 0;
    std::optional<std::uint64_t> full_scans = {};
    Duration idle_min = {};
  };

  static api::Request post(std::string target, const std::string& sql) {
    return http_request("POST", std::move(target), '[' + json_string(sql) + ']');
  }
  static std::string execute(const std::string& sql) {
    return R"({"type":"execute","stmt":{"sql":)" + json_string(sql) + "}}";
  }
  std::optional<api::Response> ask(std::size_t machine, api::Request request) {
    return world_.ask(machine, std::move(request), kDrillTimeout);
  }
  bool expect_success(const std::optional<api::Response>& response) {
    if (has_succeeded(response)) return true;
    if (response && response->status == 503 &&
        world_.trace().causes().has_lasted(CauseKind::short_log, {via_}, began_) &&
        excluded("drills whose node installs a snapshot"))
      return false;
    world_.violations().report(
        world_.now(), "healthy request failed",
        "a request of the statistics drill got " + (response ? response->body : "no response"));
    return false;
  }
  std::optional<JsonCheck> top(bool of_leader) {
    const auto response =
        ask(via_, http_request("GET", of_leader ? "/top?limit=1000" : "/top?limit=1000&noleader"));
    if (!expect_success(response)) return std::nullopt;
    return JsonCheck(response->body);
  }

  // The overflow rolls back the transaction that a batch shares, whose inserts then run again.
  bool insert_at_once() {
    const auto before = top(true);
    const std::uint64_t calls = rng_.between(2, 6);
    const auto outcomes = std::make_shared<std::vector<bool>>();
    for (std::uint64_t call = 0; call < calls; ++call) {
      std::string sql = R"(INSERT INTO top_drill VALUES (-1.5, "secret"))";
      for (++rows_; rng_.chance(1, 2); ++rows_) sql += fmt::format(", ({}, x'5ec0')", rows_);
      world_.clients().send(via_, post("/db/execute", sql + " -- secret"), kDrillTimeout,
                            [outcomes](const Exchange& exchange) {
                              outcomes->push_back(exchange.fate == Fate::answered &&
                                                  has_succeeded(exchange.response));
                            });
    }
    ask(via_, post("/db/execute", "DELETE FROM top_drill WHERE abs(-9223372036854775807 - 1)"));
    world_.run_until([&] { return outcomes->size() == calls; }, kDrillTimeout);
    // A small `forwarded_requests_max` may refuse some of the inserts.
    return std::cmp_equal(std::ranges::count(*outcomes, true), calls) &&
           compare(before, true, {"INSERT INTO top_drill VALUES (...)", calls, rows_, 0});
  }

  // The read exceeds the budget of the short pool, and restarts in the long one.
  bool read_slowly() {
    constexpr char kCount[] =
        "WITH RECURSIVE top_count(i) AS (SELECT {0} UNION ALL SELECT i + {0} FROM top_count "
        "WHERE i < {1}) SELECT max(i) FROM top_count WHERE i <> {2}";
    const auto before = top(false);
    const std::string sql = fmt::format(fmt::runtime(kCount), 1, 500, "'secret'");
    return expect_success(ask(via_, post("/db/query?level=none", sql))) &&
           compare(before, false, {fmt::format(fmt::runtime(kCount), '?', '?', '?'), 1, 1});
  }

  void idle_in_transaction() {
    const auto before = top(true);
    const auto begun = ask(
        leader_, http_request("POST", "/v2/pipeline",
                              fmt::format(R"({{"requests":[{},{}]}})", execute("BEGIN EXCLUSIVE"),
                                          execute(R"(UPDATE "top_drill" SET "t" = "secret")"))));
    if (!expect_success(begun)) return;
    world_.run_for(kDrillIdleTime);
    const std::string end =
        fmt::format(R"({{"baton":{},"requests":[{},{{"type":"close"}}]}})",
                    json_string(JsonCheck(begun->body).at("/baton")), execute("COMMIT"));
    if (!expect_success(ask(leader_, http_request("POST", "/v2/pipeline", end)))) return;
    // The leader's clock may run slow.
    compare(before, true, {R"(UPDATE "top_drill" SET "t" = ?)", 1, rows_, 1, kDrillIdleTime / 2});
  }

  // Returns whether the drill can go on.
  bool compare(const std::optional<JsonCheck>& before, bool of_leader, const Expected& expected) {
    std::optional<JsonCheck> page = top(of_leader);
    if (!before || !page || world_.starts() != starts_ ||
        world_.raft_oracle().leaders().size() != leaders_)
      return false;
    const std::string& node = world_.machine(of_leader ? leader_ : via_).name();
    page->expect("/node_id", node);
    std::string at;
    for (std::size_t i = 0; i < page->size("/statements"); ++i) {
      const std::string sql = page->at(fmt::format("/statements/{}/sql", i));
      page->require(!sql.contains("top_") || !sql.contains("secret"), "they show a value: " + sql);
      if (sql == expected.sql) at = fmt::format("/statements/{}/", i);
    }
    const bool may_be_evicted = page->number("/tracked") * 2 > kDocumentedStatementsMax() &&
                                page->number("/evicted") != before->number("/evicted");
    if (!may_be_evicted) check_entry(*page, at, expected);
    judge_statistics(world_, node, page->problem());
    return page->problem().empty();
  }

  static void check_entry(JsonCheck& page, const std::string& at, const Expected& expected) {
    page.require(!at.empty(), "they lack " + expected.sql);
    if (at.empty()) return;
    page.expect(at + "calls", expected.calls);
    page.expect(at + "rows", expected.rows);
    if (expected.full_scans) page.expect(at + "full_scans", *expected.full_scans);
    const std::string idle_ms = page.at(at + "idle_ms");
    page.require(std::stod(idle_ms) >= static_cast<double>(expected.idle_min / milliseconds(1)),
                 fmt::format("idle_ms is {}, but the transaction was idle for {} ms", idle_ms,
                             kDrillIdleTime / milliseconds(1)));
  }

  World& world_;
  Rng rng_;
  const std::size_t leader_;
  const std::size_t via_;  // The node that gets the requests.
  const std::uint64_t starts_;
  const std::size_t leaders_;
  const TimePoint began_ = world_.now();
  std::uint64_t rows_ = 0;
};

}  // namespace

void watch_statistics(World& world) {
  world.part<Uptimes>();
  world.on_step.listen([&world, steps = std::uint64_t{0}](const Machine& machine) mutable {
    if (++steps % kStepsPerInspection == 0) inspect_statistics(world, machine.number());
  });
}

void inspect_all_statistics(World& world) {
  for (std::size_t i = 0; i < world.size(); ++i) inspect_statistics(world, i);
}

void run_statistics_drill(World& world) {
  Rng rng = world.rng().derive("statistics drill");
  const std::size_t via = rng.below(world.size());
  const std::optional<std::size_t> leader = world.leader();
  if (!leader || world.violations().any()) return;
  const bool serves = !world.is_lost(via) && world.machine(via).running();
  StatisticsDrill(world, rng, *leader, serves ? via : *leader).run();
}

}  // namespace lockstep::sim
