// What one step of SQLite's machine goes through, counts: a long value that is looked at again for
// each row of another table takes as long as its bytes, not as one step.
#include <gtest/gtest.h>

#include "tests/sql/support/same_answer.h"

namespace lockstep::sql {
namespace THIS_FILE {

struct Story {
  const char* name;
  std::vector<Text> setup;
  std::string probe;  // for each row of n
};

std::string columns(int count) {
  std::string names = "c0";
  for (int i = 1; i < count; ++i) names += ",c" + std::to_string(i);
  return names;
}

std::string repeated(const std::string& text, int times) {
  std::string out;
  for (int i = 0; i < times; ++i) out += text;
  return out;
}

constexpr int kColumns = 1900;

std::vector<Story> stories() {
  const std::string words = "INSERT INTO f VALUES(replace(hex(zeroblob(200000)),'0','a b '))";
  const std::string ones = "replace(hex(zeroblob(300000)),'0','1,')||'1'";
  const std::string nested =
      "replace(hex(zeroblob(50)),'0','[')||replace(hex(zeroblob(30000)),'0','1,')||'1'||"
      "replace(hex(zeroblob(50)),'0',']')";
  const std::string blobs = "INSERT INTO b VALUES(1,zeroblob(1000000),7),(2,zeroblob(1000000),7)";
  return {
      {"json_each",
       {"CREATE TABLE t(j)", "INSERT INTO t SELECT '['||" + ones + "||']'"},
       "t CROSS JOIN json_each(t.j,'$.a')"},
      {"json_tree",
       {"CREATE TABLE t(j)", "INSERT INTO t SELECT " + nested},
       "t CROSS JOIN json_tree(t.j) x WHERE length(x.value)=1"},
      {"fts4_phrase", {"CREATE VIRTUAL TABLE f USING fts4(w)", words}, "f WHERE f MATCH '\"b b\"'"},
      {"fts5_phrase", {"CREATE VIRTUAL TABLE f USING fts5(w)", words}, "f WHERE f MATCH '\"b b\"'"},
      {"nocase",
       {"CREATE TABLE c(a TEXT COLLATE NOCASE, b TEXT)",
        "INSERT INTO c VALUES(hex(zeroblob(500000)), hex(zeroblob(500000)))"},
       "c WHERE c.a=c.b"},
      {"rtrim",
       {"CREATE TABLE c(a TEXT COLLATE RTRIM, b TEXT)",
        "INSERT INTO c VALUES('a'||replace(hex(zeroblob(500000)),'0',' '), 'b')"},
       "c WHERE c.a=c.b"},
      {"value_on_other_pages",
       {"CREATE TABLE b(i INTEGER PRIMARY KEY,x,y)", blobs},
       "b WHERE b.x>x'01'"},
      {"value_behind_a_long_one",
       {"CREATE TABLE b(i INTEGER PRIMARY KEY,x,y)", blobs},
       "b WHERE b.i=1+n.i%2 AND b.y=8"},
      {"key_on_other_pages",
       {"CREATE TABLE k(x,y,PRIMARY KEY(x,y)) WITHOUT ROWID",
        "INSERT INTO k VALUES(zeroblob(1000000),7)"},
       "k WHERE k.x=zeroblob(1000000+n.i*0) AND k.y=2"},
      {"columns_of_a_wide_table",
       {"CREATE TABLE w(" + columns(kColumns) + ")"},
       "(SELECT 1) WHERE (SELECT name FROM pragma_table_info('w',iif(n.i,'main','main')))='x'"},
      {"columns_before_the_one_asked_for",
       {"CREATE TABLE w(" + columns(kColumns) + ")",
        "INSERT INTO w(c1899) WITH RECURSIVE r(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM r LIMIT "
        "100) SELECT i FROM r"},
       "w WHERE w.c1899<0"},
      {"numbers_in_long_texts",
       {},
       "(SELECT 1) WHERE n.i" + repeated("+'" + std::string(4000, '0') + "'", 30) + "=0"},
      {"changes_of_a_date_in_long_texts",
       {},
       "(SELECT 1) WHERE date(n.i" + repeated(",'+" + std::string(4000, '0') + "1 day'", 100) +
           ")='x'"},
  };
}

class GoneThrough : public testing::TestWithParam<std::size_t> {};

TEST_P(GoneThrough, counts_in_steps) {
  const Story story = stories()[GetParam()];
  SCOPED_TRACE(story.name);
  const auto rows = [&](int count) {
    return "INSERT INTO o SELECT count(*) FROM (WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT "
           "i+1 FROM n LIMIT " +
           std::to_string(count) + ") SELECT i FROM n) n CROSS JOIN " + story.probe;
  };
  EXPECT_EQ(same_answer({.steps_max = 2'000'000}, {story.setup}, {rows(300)}), "!execute timeout");
  EXPECT_EQ(same_answer({}, {story.setup}, {rows(2)}).find('!'), std::string::npos);
}

// What is open is gone through for each cursor that opens, and for each row that is written.
TEST(GoneThroughOnce, open_cursors_count) {
  const auto reads = [](int count) {
    return "(5 IN (" + repeated("(SELECT a FROM t),", count) + "0))";
  };
  const std::vector<Text> table{"CREATE TABLE t(a)", "INSERT INTO t VALUES(1)"};
  const auto opens = [&](int count) { return "INSERT INTO o SELECT " + reads(count); };
  EXPECT_EQ(same_answer({.steps_max = 10'000'000}, {table}, {opens(5000)}), "!execute timeout");
  EXPECT_EQ(same_answer({.steps_max = 10'000'000}, {table}, {opens(500)}).find('!'),
            std::string::npos);
}

TEST(GoneThroughOnce, open_savepoints_count) {
  const std::string rows =
      "INSERT INTO o WITH RECURSIVE r(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM r LIMIT 20000) "
      "SELECT i FROM r;";
  const auto within = [&](int savepoints) {
    return "BEGIN;" + repeated("SAVEPOINT a;", savepoints) + rows + "COMMIT";
  };
  const RequestLimits limits{.steps_max = 10'000'000};
  EXPECT_EQ(same_answer(limits, {}, {within(5000)}), "!execute timeout");
  EXPECT_EQ(same_answer(limits, {}, {within(5)}).find('!'), std::string::npos);
}

// Each time that a trigger ends, its cursors are looked through, also those that it never opened.
TEST(GoneThroughOnce, cursors_of_triggers_count) {
  const std::vector<Text> tables{
      "CREATE TABLE t(a)", "CREATE TABLE n(i)",
      "INSERT INTO n WITH RECURSIVE r(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM r LIMIT 20000) "
      "SELECT i FROM r",
      "CREATE TRIGGER g BEFORE UPDATE ON n BEGIN SELECT 1 WHERE new.i=-5 AND 1 IN (" +
          repeated("(SELECT a FROM t),", 20000) + "0); END"};
  EXPECT_EQ(same_answer({.steps_max = 20'000'000}, {tables}, {"UPDATE n SET i=i"}),
            "!execute timeout");
  EXPECT_EQ(same_answer({}, {tables}, {"UPDATE n SET i=i WHERE rowid<10"}), "(1,9)");
}

// ALTER TABLE looks for each name in a list of all.
TEST(GoneThroughOnce, names_that_alter_changes_are_bounded) {
  const auto table = [](int names) -> std::vector<Text> {
    return {"CREATE TABLE t(a,b,CHECK(b NOT IN (" + repeated("a,", names) + "0)))"};
  };
  const std::vector<Text> alter{"ALTER TABLE t RENAME COLUMN a TO c"};
  EXPECT_EQ(same_answer({}, {table(20'000)}, alter),
            "!error in table t: too many names for ALTER TABLE");
  EXPECT_EQ(same_answer({}, {table(2000)}, alter).find('!'), std::string::npos);
}

// Plans are compared with each other: here there are some ten thousand.
TEST(GoneThroughOnce, plans_count) {
  std::string from = "p t0";
  std::string where = "1";
  for (int i = 0; i < 20; ++i) {
    from += ",p s" + std::to_string(i);
    for (const char* column : {"a", "b", "c", "d"})
      where += std::string(" AND t0.") + column + "=s" + std::to_string(i) + ".e";
  }
  const std::vector<Text> table{"CREATE TABLE p(a,b,c,d,e)", "CREATE INDEX p1 ON p(a,b,c,d)",
                                "CREATE INDEX p2 ON p(b,c,d,a)", "CREATE INDEX p3 ON p(c,d,a,b)",
                                "CREATE INDEX p4 ON p(d,a,b,c)"};
  const Text counts = "INSERT INTO o SELECT count(*) FROM " + from + " WHERE " + where;
  EXPECT_EQ(same_answer({.steps_max = 8'000'000}, {table}, {counts}), "!execute timeout");
  EXPECT_EQ(same_answer({}, {table}, {counts}).find('!'), std::string::npos);
}

INSTANTIATE_TEST_SUITE_P(Stories, GoneThrough, testing::Range<std::size_t>(0, stories().size()),
                         [](const auto& tested) {
                           return std::string(stories()[tested.param].name);
                         });

}  // namespace THIS_FILE
}  // namespace lockstep::sql
