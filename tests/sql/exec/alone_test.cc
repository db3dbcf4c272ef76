// Whether a request shares a transaction or runs alone is one replica's affair; what full text
// tables come to is not, though they write what they hold back as transactions and savepoints end.
#include <gtest/gtest.h>

#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

std::string words(int first, int count) {
  return "INSERT INTO f(w) SELECT group_concat('w'||((i*7919+" + std::to_string(first) +
         ")%100003),' ') FROM (WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n "
         "LIMIT " +
         std::to_string(count) + ") SELECT i FROM n)";
}

class Alone : public testing::TestWithParam<const char*> {
 protected:
  // What takes more than an eighth of its steps runs alone.
  void expect_same(const std::vector<std::vector<Text>>& setup, const std::vector<Text>& probe,
                   const Options& options) {
    Rig together;
    Rig alone({.limits = {.steps_max = 3'000'000}}, 2);
    for (const auto& texts : setup) ASSERT_EQ(together.run(texts), alone.run(texts));
    ASSERT_EQ(together.database->status().hash, alone.database->status().hash);
    const std::string shown = together.run(probe, options);
    EXPECT_EQ(shown, alone.run(probe, options));
    EXPECT_EQ(shown.find("error"), std::string::npos);
    EXPECT_EQ(shown.find('!'), std::string::npos) << shown;
    EXPECT_EQ(together.database->status().hash, alone.database->status().hash);
  }
};

TEST_P(Alone, several_statements_merge_as_together) {
  std::vector<std::vector<Text>> setup{
      {"CREATE VIRTUAL TABLE f USING " + std::string(GetParam()) + "(w)"}, {"CREATE TABLE o(a)"}};
  if (std::string_view(GetParam()) == "fts4")
    setup.push_back({"INSERT INTO f(f) VALUES('automerge=2')"});
  for (int i = 0; i < 40; ++i) setup.push_back({words(i * 31, 1500)});
  std::vector<Text> probe;
  for (int i = 0; i < 6; ++i) probe.emplace_back(words(i * 37 + 5, 6000));
  probe.emplace_back("DELETE FROM f WHERE rowid<4");
  probe.emplace_back("INSERT INTO o VALUES(changes())");
  expect_same(setup, probe, {});
  expect_same(setup, probe, {.transaction = true});
}

// A savepoint, in which rows that are too many would be taken back, makes them write.
TEST_P(Alone, rows_returned_between_change_nothing) {
  const std::vector<std::vector<Text>> setup{
      {"CREATE VIRTUAL TABLE f USING " + std::string(GetParam()) + "(w)"}, {"CREATE TABLE o(a)"}};
  std::vector<Text> probe{
      "INSERT INTO o SELECT count(*) FROM (WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 "
      "FROM n LIMIT 100000) SELECT i FROM n)"};
  for (int i = 0; i < 6; ++i) {
    probe.emplace_back("INSERT INTO f(w) VALUES('some words')");
    probe.emplace_back("INSERT INTO o VALUES(1) RETURNING a");
  }
  expect_same(setup, probe, {});
  expect_same(setup, probe, {.transaction = true});
}

INSTANTIATE_TEST_SUITE_P(Modules, Alone, testing::Values("fts4", "fts5"),
                         [](const auto& tested) { return std::string(tested.param); });

}  // namespace THIS_FILE
}  // namespace lockstep::sql
