// Most requests are a single change of rows, and share a SQLite transaction in their batch.
// Whatever such a statement fails at, it answers and leaves the same as when it runs by itself.
#include <gtest/gtest.h>

#include <array>
#include <utility>

#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr RequestLimits kLimits{.result_bytes_max = 6'000};

std::vector<Text> schema(bool defers) {
  const std::string raise =
      "SELECT CASE new.x WHEN 1 THEN RAISE(ABORT,'a') WHEN 2 THEN RAISE(FAIL,'f') WHEN 3 THEN "
      "RAISE(ROLLBACK,'r') WHEN 4 THEN RAISE(IGNORE) END; INSERT INTO log VALUES('after'); END";
  return {"CREATE TABLE t(id INTEGER PRIMARY KEY, v, w AS (abs(v)) STORED)",
          "CREATE TABLE u(a UNIQUE, b CHECK(b<30))",
          "CREATE TABLE r(x)",
          "CREATE TABLE log(text)",
          "CREATE TRIGGER r_in AFTER INSERT ON r BEGIN INSERT INTO log VALUES(new.x); " + raise,
          "CREATE VIEW both AS SELECT a,b FROM u",
          "CREATE TRIGGER both_in INSTEAD OF INSERT ON both BEGIN INSERT INTO log VALUES(new.a); "
          "INSERT INTO u VALUES(new.a,new.b); END",
          defers ? "CREATE TABLE child(p REFERENCES t DEFERRABLE INITIALLY DEFERRED)"
                 : "CREATE TABLE child(p REFERENCES t)"};
}

std::string random_change(Rng& rng) {
  constexpr std::array kOr{"", "OR FAIL ", "OR ROLLBACK ", "OR REPLACE ", "OR IGNORE "};
  const std::string otherwise = kOr.at(rng.below(kOr.size()));
  const std::string returning = rng.chance(1, 5) ? " RETURNING *" : "";
  const std::string one = std::to_string(rng.below(40));
  const std::string two = std::to_string(rng.below(40));
  const std::string steps = std::to_string(rng.below(9000));
  switch (rng.below(13)) {
    case 0:
      return "INSERT " + otherwise + "INTO t(id,v) VALUES(" + two + "+50,1),(" + one + ",2),(" +
             two + ",-9223372036854775807-1),(99,3)" + returning;
    case 1:
      return "UPDATE " + otherwise + "t SET id=id+1 WHERE id>" + one + returning;
    case 2:
      return "DELETE FROM t WHERE id%7=" + std::to_string(rng.below(7)) + returning;
    case 3:
      return "INSERT " + otherwise + "INTO u SELECT id,id-" + one + " FROM t";
    case 4:
      return "UPDATE " + otherwise + "u SET a=a+1, b=b+" + one + returning;
    case 5:
      return "INSERT " + otherwise + "INTO r VALUES(" + std::to_string(rng.below(7)) + "),(" +
             std::to_string(rng.below(7)) + ")" + returning;
    case 6:
      return "INSERT INTO both VALUES(" + one + ",1),(" + two + "," + one + ")" + returning;
    case 7:
      return "INSERT INTO child VALUES(" + one + ")" + returning;
    case 8:
      return "INSERT INTO log WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE "
             "i<" +
             steps + ") SELECT i FROM n WHERE i%99=0" + returning;
    case 9:
      return "REPLACE INTO t(id,v) VALUES(" + one + ",randomblob(" + steps + ")),(" + two + ",1) " +
             returning;
    case 10:
      return "DELETE FROM log";
    case 11:
      return "INSERT INTO log SELECT changes()||'/'||last_insert_rowid()||'/'||random()";
    default:
      return "INSERT INTO t(id,v) VALUES(" + one + ",1) ON CONFLICT DO UPDATE SET v=v+1";
  }
}

std::string random_text(Rng& rng) {
  constexpr std::array kMore{"; BEGIN; COMMIT",
                             "; CREATE TABLE IF NOT EXISTS x(a)",
                             "; DROP TABLE IF EXISTS x",
                             "; nonsense",
                             "; SELECT 1",
                             "; VACUUM"};
  std::string text = (rng.chance(1, 8) ? "/* c */ ;" : "") + random_change(rng);
  if (rng.chance(1, 8)) text += "; " + random_change(rng);
  if (rng.chance(1, 12)) text += kMore.at(rng.below(kMore.size()));
  return text;
}

struct Request {
  std::vector<Text> texts;
  Options options;
};

// Some requests have several statements, a transaction or a key, and some repeat an earlier one.
std::vector<Request> random_requests(Rng& rng, bool foreign_keys) {
  std::vector<Request> requests;
  while (requests.size() < 200) {
    if (!requests.empty() && rng.chance(1, 10)) {
      Request again =
          requests[requests.size() - 1 - rng.below(std::min<std::size_t>(requests.size(), 5))];
      requests.push_back(std::move(again));
      continue;
    }
    Request& request = requests.emplace_back();
    do request.texts.emplace_back(random_text(rng));
    while (rng.chance(1, 4));
    request.options = {
        .transaction = rng.chance(1, 5), .seed = rng.next(), .foreign_keys = foreign_keys};
    if (rng.chance(1, 3)) request.options.key = std::to_string(requests.size());
  }
  return requests;
}

struct Life {
  std::vector<std::string> answers;
  std::vector<std::string> rows;  // after every 20 requests
};

// A request with a `timeout` never shares a transaction, not even among its own statements.
Life live(const std::vector<Request>& requests, std::size_t batch_max, Duration timeout,
          bool defers) {
  Rig rig({.seed = batch_max, .limits = kLimits}, batch_max);
  rig.run(schema(defers));
  Life life;
  std::vector<std::string> batch;
  for (Request request : requests) {
    request.options.timeout = timeout;
    batch.push_back(command(request.texts, request.options));
    if (batch.size() < batch_max) continue;
    const auto shown = rig.batch(std::exchange(batch, {}));
    life.answers.insert(life.answers.end(), shown.begin(), shown.end());
    if (life.answers.size() % 20 != 0) continue;
    life.rows.push_back(rig.query({"SELECT * FROM t", "SELECT rowid,* FROM u", "SELECT * FROM r",
                                   "SELECT rowid,* FROM log", "SELECT * FROM child",
                                   "SELECT name FROM sqlite_schema ORDER BY name"}));
  }
  return life;
}

class SingleChanges : public testing::TestWithParam<int> {};

TEST_P(SingleChanges, are_the_same_in_a_batch_one_by_one_and_in_autocommit_mode) {
  Rng rng(static_cast<std::uint64_t>(GetParam()));
  const std::vector<Request> requests = random_requests(rng, GetParam() % 2 == 0);
  const bool defers = GetParam() % 4 < 2;
  const Life plain = live(requests, 1, std::chrono::hours(1), defers);
  ASSERT_EQ(plain.answers.size(), requests.size());
  ASSERT_EQ(plain.rows.size(), 10u);
  for (const std::size_t batch_max : {1, 20}) {
    SCOPED_TRACE(batch_max);
    const Life shared = live(requests, batch_max, {}, defers);
    for (std::size_t i = 0; i < requests.size(); ++i) {
      ASSERT_FALSE(plain.answers[i].starts_with("failed")) << plain.answers[i];
      ASSERT_EQ(shared.answers.at(i), plain.answers[i]) << i << ": " << requests[i].texts[0].sql;
    }
    EXPECT_TRUE(shared.rows == plain.rows);
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, SingleChanges, testing::Range(1, 13));

}  // namespace THIS_FILE
}  // namespace lockstep::sql
