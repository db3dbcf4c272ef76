#include "sim/features/transactions/c_api_drill.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/clients/drills/drill.h"
#include "sim/clients/requests.h"
#include "sim/features/transactions/oracles/plain_session.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

class CApiDrill : public Drill {
 public:
  explicit CApiDrill(World& world) : Drill(world, "C API drill") {}

  void run() {
    if (!settle() || (rng_.chance(1, 2) && !check_vectors())) return;
    for (const char* const sql : kSetup) add_statement(sql);
    if (!send(false)) return;
    const std::uint64_t temp_round = rng_.below(2 * kRounds);
    for (std::uint64_t round = 0; round < kRounds; ++round) {
      // A stored response may lack the counters of a stream with TEMP objects.
      const bool repeats = round < temp_round && plain_.is_autocommit() && rng_.chance(1, 3);
      if (round == temp_round) add_statement("CREATE TEMP TABLE hr_fact_notes(note, fact)");
      if (repeats) add_statement(draw_write());
      for (std::uint64_t left = repeats ? 0 : rng_.between(1, 6); left > 0; --left) add_any();
      add_counters();
      if (!send(repeats)) return;
    }
    requests_.emplace_back(R"({"type":"close"})");
    send(false);
  }

 private:
  static constexpr std::uint64_t kRounds = 40;
  static constexpr std::array kSetup = {
      "PRAGMA foreign_keys = ON",
      ("CREATE TABLE hr_facts(id INTEGER PRIMARY KEY, name INT UNIQUE, size INT NOT NULL DEFAULT 1 "
       "CHECK (size < 9), parent INT REFERENCES hr_facts DEFERRABLE INITIALLY DEFERRED) STRICT"),
      "CREATE TABLE hr_fact_notes(fact, note)",
      "CREATE VIEW hr_fact_view(label, twice) AS SELECT name, 2 * size FROM hr_facts",
      ("CREATE TRIGGER hr_fact_trigger AFTER UPDATE ON hr_facts BEGIN SELECT RAISE(FAIL, 'seven') "
       "WHERE new.size = 7; INSERT INTO hr_fact_notes VALUES(new.id, 0); END"),
      ("CREATE TRIGGER hr_view_trigger INSTEAD OF INSERT ON hr_fact_view BEGIN INSERT OR FAIL INTO "
       "hr_fact_notes(rowid) VALUES(new.label), (new.twice); END")};
  // The arguments are a conflict clause and two numbers.
  static constexpr std::array kWrites = {
      "INSERT {0} INTO hr_facts(id) VALUES({1}), ({2})",
      "INSERT {0} INTO hr_facts(name) VALUES({1}), ({2}) RETURNING id",
      "INSERT {0} INTO hr_facts(size) VALUES({1}), (nullif({2} % 2, 0))",
      "INSERT {0} INTO hr_facts(size) VALUES('x{1}')",
      "INSERT {0} INTO hr_facts(parent) VALUES({1})",
      "INSERT {0} INTO hr_fact_notes(rowid) VALUES({1}), ({2})",
      "UPDATE {0} hr_facts SET size = {1} WHERE id < {2}",
      "UPDATE {0} hr_facts SET parent = {1} WHERE id < {2}",
      "INSERT {0} INTO hr_fact_view VALUES({1}, {2})",
      "DELETE FROM hr_fact_notes WHERE rowid > {1} - 5",
      "DELETE FROM hr_facts WHERE id > {1}"};
  static constexpr std::array kClauses = {"", "OR FAIL", "OR IGNORE", "OR REPLACE", "OR ROLLBACK"};
  static constexpr std::array kControls = {"BEGIN", "BEGIN IMMEDIATE", "COMMIT", "ROLLBACK"};
  static constexpr std::array kQueries = {
      "SELECT rowid, name AS alias, size + 1 FROM hr_facts AS other LIMIT 1",
      "SELECT * FROM hr_fact_view, hr_fact_notes LIMIT 1",
      "SELECT (SELECT note FROM hr_fact_notes), count(*) FROM hr_facts",
      "SELECT id FROM hr_facts ORDER BY name COLLATE missing", "SELECT * FROM hr_missing"};

  // A foreign key in a table with a vector index makes the server check every write, which must
  // change no result.
  bool check_vectors() {
    const auto response =
        world_.ask(leader(), http_request("POST", "/settings", R"({"check_vectors":true})"));
    return expect("healthy request failed", response && response->status == 200,
                  "check_vectors cannot be turned on") &&
           execute(
               "CREATE TABLE IF NOT EXISTS hr_vectors(id INTEGER PRIMARY KEY, v F32_BLOB(2), "
               "other REFERENCES hr_vectors)") &&
           execute("CREATE INDEX IF NOT EXISTS hr_index ON hr_vectors(libsql_vector_idx(v))");
  }

  const char* draw(const auto& texts) { return texts.at(rng_.below(texts.size())); }

  std::string draw_write() {
    const char* const clause = draw(kClauses);
    const std::uint64_t first = rng_.between(1, 10);
    const std::uint64_t second = rng_.between(1, 10);
    return fmt::format(fmt::runtime(draw(kWrites)), clause, first, second);
  }

  void add_any() {
    const std::uint64_t choice = rng_.below(10);
    if (choice < 2) return add_description(draw(kQueries));
    add_statement(choice < 3 ? draw(kQueries) : choice < 5 ? draw(kControls) : draw_write());
    if (rng_.chance(1, 2)) add_counters();
  }

  void add_statement(const std::string& sql) {
    requests_.push_back(fmt::format(R"({{"type":"execute","stmt":{{"sql":"{}"}}}})", sql));
    expect_code(plain_.run({.sql = sql}));
  }

  void add_description(const std::string& sql) {
    requests_.push_back(fmt::format(R"({{"type":"describe","sql":"{}"}})", sql));
    expect_code(plain_.describe(sql));
    for (std::size_t i = 0; const auto& origin : plain_.origins(sql)) {
      const std::string column = fmt::format("response/result/cols/{}/", i++);
      expect_member(column + "database", origin.database);
      expect_member(column + "table", origin.table);
      expect_member(column + "origin", origin.column);
    }
  }

  void add_counters() {
    requests_.emplace_back(R"({"type":"get_autocommit"})");
    expect_member("response/last_insert_rowid", std::to_string(plain_.last_rowid()));
    expect_member("response/changes", std::to_string(plain_.changes()));
    expect_member("response/total_changes", std::to_string(plain_.total_changes()));
  }

  void expect_code(const hrana::Outcome& outcome) {
    expect_member("type", outcome.is_ok() ? "ok" : "error");
    if (!outcome.is_ok())
      expect_member("error/extended_code", std::to_string(plain_.extended_code()));
  }

  // The path begins at the result of the request that was added last.
  void expect_member(const std::string& path, std::string value) {
    expected_.emplace_back(fmt::format("/results/{}/{}", requests_.size() - 1, path),
                           std::move(value));
  }

  // Sends what was added as one pipeline. If it `repeats`, the second attempt gets a stored
  // response.
  bool send(bool repeats) {
    const std::string requests = fmt::format("[{}]", fmt::join(requests_, ","));
    api::Request request = http_request(
        "POST", "/v3/pipeline", fmt::format(R"({{"baton":{},"requests":{}}})", baton_, requests));
    request.headers.emplace_back("x-lockstep-options",
                                 rng_.chance(1, 2) ? "c-api" : "c-api, own-commit");
    if (repeats) request.headers.emplace_back("idempotency-key", fmt::format("c-api-{}", ++keys_));
    for (int attempt = 0; attempt < (repeats ? 2 : 1); ++attempt) {
      const std::size_t node = rng_.below(world_.size());
      const std::optional<api::Response> response = world_.ask(node, request);
      const std::string body = response ? response->body : "no response";
      if (!expect("healthy request failed", response && response->status == 200, body))
        return false;
      JsonCheck check(body);
      for (const auto& [pointer, value] : expected_) check.expect(pointer, value);
      if (!expect("transaction differs from plain SQLite", check.problem().empty(),
                  fmt::format("{}: {} in attempt {} of {}", name_of(node), check.problem(),
                              attempt + 1, requests)))
        return false;
      if (attempt == 0) baton_ = '"' + check.at("/baton") + '"';
    }
    requests_.clear();
    expected_.clear();
    return true;
  }

  hrana::PlainSession plain_{false};
  std::string baton_ = "null";  // As JSON.
  std::uint64_t keys_ = 0;
  std::vector<std::string> requests_;
  std::vector<std::pair<std::string, std::string>> expected_;  // JSON pointers and their values.
};

}  // namespace

void run_c_api_drill(World& world) {
  CApiDrill(world).run();
}

}  // namespace lockstep::sim
