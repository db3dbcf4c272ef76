// Most entries are a single change of rows, and have no savepoint in a batch where no module has a
// table. Whatever such a statement fails at, it leaves what it leaves with one, and by itself.
#include <gtest/gtest.h>

#include <array>
#include <utility>

#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr RequestLimits kLimits{
    .steps_max = 99'000, .memory_bytes_max = 2u << 20, .result_bytes_max = 20'000};

std::vector<Text> schema() {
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
          "CREATE TABLE child(p REFERENCES t DEFERRABLE INITIALLY DEFERRED)"};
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
    case 8:  // Some outgrow the batch, and some themselves.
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

struct Life {
  std::vector<std::string> answers;
  std::vector<std::uint64_t> hashes;  // after every 20 entries
};

// `before`: a text that runs nothing, and has the entry be of several.
Life live(const std::vector<std::pair<std::string, Options>>& changes, std::size_t batch_max,
          const std::vector<Text>& before) {
  Rig rig({.seed = batch_max, .limits = kLimits}, batch_max);
  rig.run(schema(), {.foreign_keys = changes[0].second.foreign_keys});
  Life life;
  std::vector<std::string> batch;
  for (const auto& [text, options] : changes) {
    std::vector<Text> texts = before;
    texts.emplace_back(text);
    batch.push_back(command(texts, options));
    if (batch.size() < batch_max && (life.answers.size() + batch.size()) % 20 != 0) continue;
    // Long answers end a batch.
    while (!batch.empty()) {
      const auto shown = rig.batch(batch);
      life.answers.insert(life.answers.end(), shown.begin(), shown.end());
      batch.erase(batch.begin(), batch.begin() + static_cast<std::ptrdiff_t>(shown.size()));
    }
    if (life.answers.size() % 20 == 0) life.hashes.push_back(rig.database->status().hash);
  }
  return life;
}

class SingleChanges : public testing::TestWithParam<int> {};

TEST_P(SingleChanges, are_the_same_alone_together_and_with_a_savepoint) {
  Rng rng(static_cast<std::uint64_t>(GetParam()));
  std::vector<std::pair<std::string, Options>> changes;
  for (int i = 0; i < 200; ++i) {
    std::string text = random_text(rng);
    changes.emplace_back(std::move(text),
                         Options{.seed = rng.next(), .foreign_keys = GetParam() % 2 == 0});
  }
  const Life apart = live(changes, 1, {});
  const Life together = live(changes, 20, {});
  const Life saved = live(changes, 20, {""});
  ASSERT_EQ(apart.answers.size(), changes.size());
  for (std::size_t i = 0; i < changes.size(); ++i) {
    ASSERT_EQ(together.answers.at(i), apart.answers[i]) << i << ": " << changes[i].first;
    ASSERT_EQ(saved.answers.at(i), apart.answers[i]) << i << ": " << changes[i].first;
  }
  EXPECT_EQ(apart.hashes.size(), 10u);
  EXPECT_EQ(together.hashes, apart.hashes);
  EXPECT_EQ(saved.hashes, apart.hashes);
}

INSTANTIATE_TEST_SUITE_P(Seeds, SingleChanges, testing::Range(1, 9));

}  // namespace THIS_FILE
}  // namespace lockstep::sql
