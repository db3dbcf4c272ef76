// The server lets writes share a SQLite transaction, which must change no result. Generated
// statements go through every way to write, and their errors and the rows afterwards are compared
// with those of a plain SQLite connection.
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value_from.hpp>
#include <boost/json/value_to.hpp>
#include <memory>
#include <string>
#include <vector>

#include "sim/features/sql/random_sql.h"
#include "sql/exec/float_text.h"
#include "tests/sim/support/member_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

namespace json = boost::json;
using Texts = std::vector<std::string>;

class Reference {
 public:
  Reference() {
    sqlite3* db = nullptr;
    EXPECT_EQ(sqlite3_open(":memory:", &db), SQLITE_OK);
    db_.reset(db);
    sql::set_float_digits(db, 15);  // As docs/guide/sql.md says.
    run({"PRAGMA foreign_keys = ON"}, true);
  }

  // Returns the errors of the statements that fail.
  Texts run(const Texts& statements, bool stops_at_error) {
    Texts errors;
    for (const std::string& sql : statements) {
      if (sqlite3_exec(db_.get(), sql.c_str(), &keep, &value_, nullptr) == SQLITE_OK) continue;
      errors.emplace_back(sqlite3_errmsg(db_.get()));
      if (stops_at_error) break;
    }
    return errors;
  }
  std::string value_of(const std::string& sql) {
    EXPECT_EQ(run({sql}, true), Texts());
    return value_;
  }
  bool in_transaction() { return sqlite3_get_autocommit(db_.get()) == 0; }

 private:
  static int keep(void* value, int /*columns*/, char** cells, char** /*names*/) {
    *static_cast<std::string*>(value) = cells[0] == nullptr ? "" : cells[0];
    return 0;
  }

  std::unique_ptr<sqlite3, decltype(&sqlite3_close)> db_{nullptr, &sqlite3_close};
  std::string value_;
};

json::value execute_request(const std::string& sql) {
  return {{"type", "execute"}, {"stmt", {{"sql", sql}}}};
}

json::value batch_request(const Texts& statements, bool stops_at_error) {
  json::array steps;
  for (const std::string& sql : statements) {
    json::object step{{"stmt", {{"sql", sql}}}};
    if (stops_at_error && !steps.empty())
      step["condition"] = {{"type", "ok"}, {"step", steps.size() - 1}};
    steps.push_back(std::move(step));
  }
  return {{"type", "batch"}, {"batch", {{"steps", std::move(steps)}}}};
}

// Collects the error texts in a response of either protocol, in order.
void collect_errors(const json::value& value, Texts& errors) {
  if (const json::array* const array = value.if_array()) {
    for (const json::value& each : *array) collect_errors(each, errors);
  } else if (const json::object* const object = value.if_object()) {
    for (const auto& [key, each] : *object) {
      if ((key == "error" || key == "message") && each.is_string())
        errors.emplace_back(each.as_string());
      else
        collect_errors(each, errors);
    }
  }
}

class WaysToWrite : public MemberDrama {
 protected:
  // Returns a description of the first difference, or "".
  std::string compare(std::uint64_t seed) {
    rng_ = Rng(seed);
    Swarm swarm = calm_swarm();
    swarm.nodes = 1;
    swarm.node.database.foreign_keys = true;
    swarm.changes.enabled = rng_.chance(1, 3);
    begin(swarm, seed);
    if (rng_.chance(1, 4)) ask(post("/settings", {{"concurrent_transactions", true}}));
    ask(post("/db/execute", json::array{"CREATE TABLE neighbours(n)"}));
    neighbours_ = 0;
    reference_.emplace();
    RandomSql generator(rng_.derive("sql"));
    const Texts schema = generator.schema();
    history_ = schema_ = json::serialize(json::value_from(schema));
    reference_->run(schema, false);
    ask(post("/db/execute", json::value_from(schema)));
    for (int round = 0; round < 25; ++round) {
      Texts statements(rng_.between(1, 3));
      for (std::string& sql : statements) sql = generator.statement();
      const auto [errors, expected_errors] = write(statements);
      const std::string rows = value_of(RandomSql::dump());
      const std::string expected_rows = reference_->value_of(RandomSql::dump());
      if (!agree(errors, expected_errors) || rows != expected_rows)
        return history_ + "\nLockstep: " + testing::PrintToString(errors) + rows +
               "\nSQLite:   " + testing::PrintToString(expected_errors) + expected_rows;
      failures += expected_errors.size();
    }
    EXPECT_EQ(value_of("SELECT count(*) || '' FROM neighbours"), std::to_string(neighbours_));
    return violation();
  }

  std::size_t failures = 0;

 private:
  struct Errors {
    Texts got;
    Texts expected;
  };

  // Hrana puts a prefix before SQLite's text.
  static bool agree(const Texts& errors, const Texts& expected) {
    return std::ranges::equal(
        errors, expected, [](const auto& error, const auto& text) { return error.contains(text); });
  }

  Errors write(Texts statements) {
    std::string script;
    for (const std::string& sql : statements) script += sql + ";\n";
    const std::string route = rng_.chance(1, 2) ? "/db/execute" : "/db/request";
    switch (rng_.below(10)) {
      case 0:
      case 1:
        return {send(post(route, json::value_from(statements))),
                reference_->run(statements, false)};
      case 2:
        return {send(post("/db/execute", json::array{script})), reference_->run(statements, true)};
      case 3:
        return {send(post(route + "?transaction", json::value_from(statements))),
                run_atomically(statements)};
      case 4:
        // A queued write reports no errors.
        ask(post("/db/execute?queue&wait", json::value_from(statements)));
        reference_->run(statements, false);
        return {};
      case 5:
        return {send(pipeline({{"type", "sequence"}, {"sql", script}})),
                reference_->run(statements, true)};
      case 6: {
        const bool stops = rng_.chance(1, 2);
        return {send(pipeline(batch_request(statements, stops))),
                reference_->run(statements, stops)};
      }
      case 7:
        return write_in_transaction(statements);
      default:
        statements.resize(1);
        return {send(pipeline(execute_request(statements[0]))), reference_->run(statements, true)};
    }
  }

  Texts run_atomically(Texts statements) {
    statements.insert(statements.begin(), "BEGIN");
    statements.emplace_back("COMMIT");
    const Texts errors = reference_->run(statements, true);
    if (reference_->in_transaction()) reference_->run({"ROLLBACK"}, true);
    return errors;
  }

  // The server undoes a failed REPLACE on a STRICT table, of which plain SQLite keeps a part, and
  // sometimes a corrupt index. Execute.a_replace_of_the_wrong_type_* tests that difference.
  [[nodiscard]] bool may_be_failed_replace(const std::string& sql, const std::string& error) const {
    return schema_.contains("STRICT") && (schema_ + sql).contains("REPLACE") &&
           !error.contains("constraint failed");
  }

  // The client commits whatever its other failed statements have left.
  Errors write_in_transaction(Texts statements) {
    statements.insert(statements.begin(), "BEGIN");
    statements.emplace_back("COMMIT");
    Errors errors;
    json::value baton;
    const auto run = [&](const std::string& sql) {
      const json::value response = ask(on_stream(baton, execute_request(sql)));
      baton = response.at("baton");
      collect_errors(response, errors.got);
      for (std::string& error : reference_->run({sql}, true))
        errors.expected.push_back(std::move(error));
    };
    for (const std::string& sql : statements) {
      const std::size_t before = errors.expected.size();
      run(sql);
      if (!reference_->in_transaction()) return errors;
      if (errors.expected.size() > before && may_be_failed_replace(sql, errors.expected.back()))
        break;
    }
    run("ROLLBACK");
    return errors;
  }

  // Half of the requests have a key. Half wait behind a transaction together with two other
  // writes, so that all three are executed as one batch.
  Texts send(api::Request request) {
    if (rng_.chance(1, 2)) request.headers.emplace_back("idempotency-key", std::to_string(++keys_));
    Texts errors;
    collect_errors(rng_.chance(1, 2) ? ask(request) : ask_among_neighbours(request), errors);
    return errors;
  }

  json::value ask_among_neighbours(const api::Request& request) {
    const json::value holder = ask(on_stream({}, execute_request("BEGIN EXCLUSIVE")));
    const Pending before = start(neighbour());
    const Pending response = start(request);
    const Pending after = start(neighbour());
    ask(on_stream(holder.at("baton"), execute_request("ROLLBACK")));
    finish(before);
    finish(after);
    return finish(response);
  }

  api::Request neighbour() {
    const std::string sql = "INSERT INTO neighbours VALUES(" + std::to_string(++neighbours_) + ")";
    api::Request request =
        rng_.chance(1, 2) ? post("/db/execute", json::array{sql}) : pipeline(execute_request(sql));
    if (rng_.chance(1, 2)) request.headers.emplace_back("idempotency-key", std::to_string(++keys_));
    return request;
  }

  static api::Request post(const std::string& target, const json::value& body) {
    return {.method = "POST",
            .target = target,
            .headers = {{"content-type", "application/json"}},
            .body = json::serialize(body)};
  }
  static api::Request pipeline(const json::value& request) {
    const json::array requests{request, json::object{{"type", "close"}}};
    return post("/v3/pipeline", {{"requests", requests}});
  }
  static api::Request on_stream(const json::value& baton, const json::value& request) {
    json::array requests;
    requests.push_back(request);
    return post("/v3/pipeline", {{"baton", baton}, {"requests", requests}});
  }

  using Pending = std::shared_ptr<std::optional<Exchange>>;
  // Returns when the request has reached the node.
  Pending start(const api::Request& request) {
    history_ +=
        "\n" + request.target + " " + testing::PrintToString(request.headers) + request.body;
    Pending pending = std::make_shared<Pending::element_type>();
    world->clients().send(0, request, seconds(10), [pending](Exchange got) { *pending = got; });
    world->run_for(milliseconds(2));
    return pending;
  }
  json::value finish(const Pending& pending) {
    EXPECT_TRUE(until([&] { return pending->has_value(); }, seconds(11))) << violation();
    const api::Response& response = pending->value().response;
    EXPECT_EQ(pending->value().fate, Fate::answered) << history_;
    EXPECT_EQ(response.status, 200) << history_ << "\n" << response.body;
    return response.body.empty() ? json::value() : json::parse(response.body);
  }
  json::value ask(const api::Request& request) { return finish(start(request)); }

  std::string value_of(const std::string& sql) {
    const auto response = world->ask(0, post("/db/query?level=linearizable", json::array{sql}));
    return json::value_to<std::string>(
        json::parse(response.value().body).at_pointer("/results/0/values/0/0"));
  }

  Rng rng_{0};
  std::optional<Reference> reference_;
  std::string schema_;
  std::string history_;
  int keys_ = 0;
  int neighbours_ = 0;
};

TEST_F(WaysToWrite, give_the_errors_and_rows_of_plain_sqlite) {
  for (std::uint64_t seed = 1; seed <= 400; ++seed) ASSERT_EQ(compare(seed), "") << "seed " << seed;
  EXPECT_GT(failures, 2000U);
}

TEST_F(WaysToWrite, differ_if_a_failed_write_stays_in_its_shared_transaction) {
  const BugOn bug(bug_named("failed_write_stays_shared"));
  int differences = 0;
  for (std::uint64_t seed = 1; seed <= 50; ++seed) differences += compare(seed).empty() ? 0 : 1;
  EXPECT_GE(differences, 5);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
