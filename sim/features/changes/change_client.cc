#include "sim/features/changes/change_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>

#include "sim/clients/answer.h"
#include "sim/clients/workload.h"
#include "sim/features/changes/changes.h"
#include "sql/fingerprint.h"

namespace lockstep::sim {
namespace {

constexpr Duration kChangeTimeout = seconds(5);
constexpr Duration kDrainBound = seconds(120);
constexpr Duration kRefusalBound = seconds(30);
constexpr std::uint64_t kChangePauseMaxMs = 400;

constexpr char kChangeTables[] = R"j([
"CREATE TABLE IF NOT EXISTS ca(id INTEGER PRIMARY KEY, u UNIQUE, r REAL, b DEFAULT x'00ff')",
"CREATE TABLE IF NOT EXISTS cw(v, twice AS (v * 2), k TEXT PRIMARY KEY) WITHOUT ROWID",
"CREATE TRIGGER IF NOT EXISTS ct BEFORE INSERT ON ca BEGIN INSERT INTO cw(k, v) VALUES('k' || (new.u % 5), 1) ON CONFLICT DO UPDATE SET v = v + 1; END"])j";

// {0} and {1} are small numbers, so that rows conflict.
constexpr auto kChangeStatements = std::to_array<std::string_view>({
    "INSERT INTO ca(u, r) VALUES({0}, {1}), ({1}, 0.5)",
    "INSERT OR FAIL INTO ca(u) VALUES({0}), ({1})",
    "INSERT OR ROLLBACK INTO ca(u) VALUES({0}), ({1})",
    "INSERT OR IGNORE INTO ca(u, b) VALUES({0}, 'text') RETURNING id",
    "REPLACE INTO ca(id, u) VALUES({0} + 1, {1})",
    "UPDATE ca SET u = u + 1 WHERE u > {0}",
    "UPDATE ca SET id = id + 100 WHERE u = {0}",
    "UPDATE cw SET k = 'k{0}' WHERE v % 2 = {1} % 2",
    "DELETE FROM ca WHERE u % 3 = {0} % 3",
    "DELETE FROM cw",
    "SAVEPOINT s",
    "SAVEPOINT s",
    "ROLLBACK TO s",
    "ROLLBACK TO s",
    "RELEASE s",
    "CREATE TABLE cs AS SELECT u, r FROM ca WHERE u < {0}",
    "ALTER TABLE cs ADD COLUMN added DEFAULT {0}",
    "UPDATE cs SET r = {0} WHERE u < {1}",
    "DROP TABLE cs",
    "ALTER TABLE cs RENAME TO cr",
    "DROP TABLE cr",
    "ALTER TABLE cs RENAME COLUMN added TO renamed",
    "ALTER TABLE cs DROP COLUMN renamed",
    "CREATE INDEX IF NOT EXISTS ci ON ca(r)",
    "DROP INDEX ci",
    "UPDATE ca SET b = randomblob({1} * 20), r = {0} * -1048576.25 WHERE u = {0}",
    "UPDATE ca SET b = char(10, 34, 92, 228, 128512), r = NULL WHERE u = {1}",
});

// With SQLite 3.46, a real node refuses to capture values, because those of generated columns and
// of added columns with a default are wrong. The simulator then uses neither kind of column.
std::string for_this_sqlite(std::string body) {
  if (sql::sqlite_build().version_number >= 3'047'000) return body;
  const auto replace_all = [&body](std::string_view text, std::string_view with) {
    for (std::size_t at = body.find(text); at != std::string::npos; at = body.find(text))
      body.replace(at, text.size(), with);
  };
  replace_all("twice AS (v * 2)", "twice");
  replace_all("added DEFAULT ", "added TYPE");  // The number becomes a part of the type's name.
  return body;
}

api::Request feed_request_after(std::uint64_t since, std::int64_t timestamp) {
  return {.method = "GET",
          .target = fmt::format("/db/changes?follow=false&blob_array&since={}&since_timestamp={}",
                                since, timestamp),
          .headers = {},
          .body = ""};
}

void take_feed(World& world, std::uint64_t since, const api::Response& response) {
  ChangeOracle& oracle = changes_of(world)->oracle();
  oracle.judge_status(world.now(), since, response.status);
  if (response.status == 200) oracle.read(world.now(), since, response.body);
  if (response.status == 410) oracle.refused(world.now(), since, response.body);
}

// The position before the oldest one must be refused. During the faults, a read that never ends
// looks like a lost response.
void judge_removed_position(World& world, std::size_t machine, std::uint64_t oldest) {
  if (oldest == 0 || oldest > changes_of(world)->oracle().position()) return;
  const std::uint64_t starts = world.starts();
  const TimePoint end = world.now() + kRefusalBound;
  const auto response = world.ask(machine, feed_request_after(oldest - 1, 0), kRefusalBound);
  if (response) return take_feed(world, oldest - 1, *response);
  if (world.now() >= end && world.starts() == starts && world.machine(machine).running())
    world.violations().report(
        world.now(), "no progress",
        fmt::format("a read of the change feed after index {} gets no response; the oldest "
                    "position is {}",
                    oldest - 1, oldest));
}

void judge_read_from_start(World& world) {
  api::Request request = feed_request_after(0, 0);
  request.target += "&tables=cr";
  const std::uint64_t position = changes_of(world)->oracle().position();
  const std::size_t machine = world.leader().value_or(0);
  if (!world.machine(machine).running() || world.machine(machine).node().applied().value < position)
    return;
  const auto response = world.ask(machine, std::move(request), kDrainBound);
  if (response && response->status == 200)
    changes_of(world)->oracle().read_table(world.now(), "cr", 0, response->body);
  if (response && response->status == 410)
    judge_removed_position(world, machine, oldest_position_in(response->body));
}

// With small pages each commit takes a read of its own, and the simulator may pause each read.
Duration drain_bound(const Swarm& swarm, std::uint64_t commits) {
  if (!swarm.tunables.contains("feed_page_bytes")) return kDrainBound;
  return kDrainBound + (static_cast<std::int64_t>(commits) * swarm.lanes.statement_pause_max);
}

}  // namespace

ChangeClient::ChangeClient(World& world) : world_(world), rng_(world.rng().derive("changes")) {}

void ChangeClient::start(TimePoint until) {
  if (changes_of(world_) == nullptr) return;
  until_ = until;
  later(&ChangeClient::write);
  later(&ChangeClient::read);
}

void ChangeClient::later(void (ChangeClient::*next)()) {
  const TimePoint when = world_.now() + milliseconds(rng_.below(kChangePauseMaxMs) + 1);
  if (when < until_) world_.queue().at(when, [this, next] { (this->*next)(); });
}

void ChangeClient::write() {
  const std::uint64_t form = rng_.below(8);
  const bool has_begin = form >= 5;
  std::string body = has_begin ? R"(["BEGIN",)" : "[";
  for (std::uint64_t left = rng_.between(1, 7); left > 0; --left) {
    const std::string_view text = kChangeStatements.at(rng_.below(kChangeStatements.size()));
    const std::uint64_t first = rng_.below(20);
    const std::uint64_t second = rng_.below(20);
    body += '"' + fmt::format(fmt::runtime(text), first, second) + "\",";
  }
  body += has_begin ? R"("COMMIT"])" : R"("SELECT 1"])";
  const std::size_t machine = rng_.below(world_.size());
  world_.clients().send(
      machine,
      {.method = "POST",
       .target = form == 1 ? "/db/execute?timeout=2s&transaction" : "/db/execute?timeout=2s",
       .headers = {{"content-type", "application/json"}},
       .body = for_this_sqlite(form == 0 ? kChangeTables : body)},
      kChangeTimeout, [this](const Exchange&) { later(&ChangeClient::write); });
}

// Some reads go back, which shows whether the nodes agree. Some have the position of a consumer
// that read the same index before the cluster's disks were restored.
void ChangeClient::read() {
  ChangeOracle& oracle = changes_of(world_)->oracle();
  std::uint64_t since = oracle.position();
  if (rng_.chance(1, 4)) since -= std::min(since, rng_.below(30));
  const std::int64_t timestamp = oracle.timestamp_at(since);
  const bool is_foreign = timestamp != 0 && rng_.chance(1, 8);
  const std::size_t machine = rng_.below(world_.size());
  if (rng_.chance(1, 8)) return read_one_table(machine);
  if (rng_.chance(1, 30)) return read_from_other_cluster(machine);
  world_.clients().send(
      machine, feed_request_after(since, is_foreign ? timestamp - 1 : timestamp), kChangeTimeout,
      [this, &oracle, machine, since, is_foreign](const Exchange& exchange) {
        const std::uint64_t before = oracle.position();
        if (exchange.fate == Fate::answered && is_foreign)
          oracle.read_other_history(world_.now(), since, exchange.response.status);
        else if (exchange.fate == Fate::answered)
          take_feed(world_, since, exchange.response);
        const bool has_skipped = exchange.response.status == 410 && oracle.position() > before;
        if (has_skipped && rng_.chance(1, 2)) return start_from_copy(machine);
        const std::uint64_t oldest =
            exchange.response.status == 410 ? oldest_position_in(exchange.response.body) : 0;
        if (oldest != 0 && oldest <= oracle.position()) return read_at_edge(machine, oldest);
        later(&ChangeClient::read);
      });
}

// The position has another cluster's ID, or an index that this cluster never reaches.
void ChangeClient::read_from_other_cluster(std::size_t machine) {
  const bool has_id = rng_.chance(1, 2);
  const std::uint64_t since = has_id ? changes_of(world_)->oracle().position() : 1'000'000'000;
  api::Request request = feed_request_after(since, 0);
  if (has_id) request.target += "&cluster_id=" + std::string(32, 'f');
  world_.clients().send(machine, std::move(request), kChangeTimeout,
                        [this, since](const Exchange& exchange) {
                          if (exchange.fate == Fate::answered)
                            changes_of(world_)->oracle().read_other_history(
                                world_.now(), since, exchange.response.status);
                          later(&ChangeClient::read);
                        });
}

// Reads from the oldest position that a refusal has named, or from the one before it.
void ChangeClient::read_at_edge(std::size_t machine, std::uint64_t oldest) {
  const std::uint64_t since = oldest - rng_.below(2);
  world_.clients().send(machine, feed_request_after(since, 0), kChangeTimeout,
                        [this, since](const Exchange& exchange) {
                          if (exchange.fate == Fate::answered)
                            take_feed(world_, since, exchange.response);
                          later(&ChangeClient::read);
                        });
}

void ChangeClient::read_one_table(std::size_t machine) {
  constexpr std::array kTables = {"ca", "cw", "cs", "cr", "kv", "bank"};
  const std::string table = kTables.at(rng_.below(kTables.size()));
  const std::uint64_t position = changes_of(world_)->oracle().position();
  const std::uint64_t since = position - std::min(position, rng_.below(60));
  api::Request request = feed_request_after(since, 0);
  request.target += "&tables=" + table;
  world_.clients().send(machine, std::move(request), kChangeTimeout,
                        [this, table, since](const Exchange& exchange) {
                          ChangeOracle& oracle = changes_of(world_)->oracle();
                          if (exchange.fate == Fate::answered)
                            oracle.judge_status(world_.now(), since, exchange.response.status);
                          if (exchange.fate == Fate::answered && exchange.response.status == 200)
                            oracle.read_table(world_.now(), table, since, exchange.response.body);
                          later(&ChangeClient::read);
                        });
}

// The query is that of docs/guide/changes.md. The oracle takes the tables of that index later.
void ChangeClient::start_from_copy(std::size_t machine) {
  constexpr char kPosition[] =
      "SELECT coalesce(max(entry), 0), coalesce(stamp, 0) FROM sqlite_lockstep_changes";
  world_.clients().send(machine, dump_request(kPosition, check::Level::none), kChangeTimeout,
                        [this](const Exchange& exchange) {
                          const Answer answer = read_answer(exchange);
                          if (!answer.results.empty() && !answer.results.front().rows.empty()) {
                            const auto& row = answer.results.front().rows.front();
                            changes_of(world_)->oracle().skip_to(
                                static_cast<std::uint64_t>(to_integer(row.at(0)).value()),
                                to_integer(row.at(1)).value());
                          }
                          later(&ChangeClient::read);
                        });
}

void drain_changes(World& world) {
  if (changes_of(world) == nullptr) return;
  changes_of(world)->heal();
  ChangeOracle& oracle = changes_of(world)->oracle();
  const std::uint64_t committed = world.raft_oracle().committed().size();
  const Duration bound =
      drain_bound(world.swarm(), committed - std::min(committed, oracle.position()));
  const TimePoint end = world.now() + bound;
  while (oracle.position() < committed && !world.violations().any()) {
    if (world.now() >= end)
      return world.violations().report(
          world.now(), "no progress",
          fmt::format("the change feed stays at index {} of {}", oracle.position(), committed));
    const std::uint64_t since = oracle.position();
    const auto response = world.ask(world.leader().value_or(0),
                                    feed_request_after(since, oracle.timestamp_at(since)), bound);
    if (response) take_feed(world, since, *response);
    if (oracle.position() < committed) world.run_for(milliseconds(100));
  }
  judge_read_from_start(world);
  world.run_until([&oracle] { return oracle.is_delivered(); }, bound);
  oracle.judge_delivery(world.now());
}

}  // namespace lockstep::sim
